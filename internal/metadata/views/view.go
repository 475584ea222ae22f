// Package views stores the definitions of views in Redis, with the state of the materialized ones. A definition is only
// text: query/viewcatalog checks it, and query/refresh computes it. See docs/adr/views.md.
package views

import (
	"net/netip"
	"slices"
	"time"

	"github.com/google/uuid"
)

// Dialect is the SQL that a view is written in.
type Dialect string

// The dialects.
const (
	DuckDB     Dialect = "duckdb"
	PostgreSQL Dialect = "postgresql"
)

// View is a named query. It is immutable once it is in a Set.
type View struct {
	// Name is in lower case, like that of a table. A materialized view's topic has the same name.
	Name    string  `json:"name"`
	Dialect Dialect `json:"dialect"`
	Query   string  `json:"query"`
	// ColumnNames replace the names of the query's first columns.
	ColumnNames []string `json:"column_names,omitempty"`
	// Uses has the sorted names of the live tables and the views that the query names.
	Uses []string `json:"uses,omitempty"`

	Comment        string            `json:"comment,omitempty"`
	ColumnComments map[string]string `json:"column_comments,omitempty"`

	// Owner has made the last change other than a comment. A materialized view runs with the owner's rights.
	Owner Owner `json:"owner"`
	// Revision is a random text that is new after each such change.
	Revision string `json:"revision"`

	Materialization *Materialization `json:"materialization,omitempty"` // nil for a plain view
}

// IsMaterialized reports whether the view's result is a topic.
func (v *View) IsMaterialized() bool { return v.Materialization != nil }

// Clone returns a copy whose fields may be assigned, also those of its Materialization. It shares the slices and maps.
func (v *View) Clone() *View {
	clone := *v
	if v.IsMaterialized() {
		clone.Materialization = new(*v.Materialization)
	}
	return &clone
}

// Materialization says how a view is kept in its topic.
type Materialization struct {
	// ID is a random text that a replacement keeps, and a new view of the same name does not.
	ID        string `json:"id"`
	RefreshMs int64  `json:"refresh_ms"`
	// Key has the columns of the option key.
	Key []string `json:"key,omitempty"`
	// Gauges has the columns that are exported to Prometheus.
	Gauges  []string `json:"gauges,omitempty"`
	Indexes []Index  `json:"indexes,omitempty"`

	// Result describes what the topic holds. It is nil until the first refresh has begun to write.
	Result *Result `json:"result,omitempty"`
}

// Interval returns the time between two refreshes.
func (m *Materialization) Interval() time.Duration {
	return time.Duration(m.RefreshMs) * time.Millisecond
}

// KeyColumns returns those of the option key, or else of the first unique index. Without any, the whole row is the key.
func (m *Materialization) KeyColumns() []string {
	unique := slices.IndexFunc(m.Indexes, func(index Index) bool { return index.IsUnique })
	if len(m.Key) > 0 || unique < 0 {
		return m.Key
	}
	return m.Indexes[unique].Columns
}

// Index is what CREATE INDEX has asked for. Only a unique one has an effect, by naming the key.
type Index struct {
	Name     string   `json:"name"`
	Method   string   `json:"method"` // such as btree
	Columns  []string `json:"columns"`
	IsUnique bool     `json:"unique,omitempty"`
}

// Result describes the rows of a materialized view's topic. It follows a new definition only with its first refresh.
type Result struct {
	ID      string   `json:"id"` // of the Materialization that the rows were computed for
	Columns []Column `json:"columns"`
	Key     []string `json:"key,omitempty"`
	// Period is the column by which the view is a rollup. It is empty for any other view.
	Period string `json:"period,omitempty"`
	// Sources has the sorted names of all tables that the topic has ever had rows from, also through other materialized views.
	// Its superseded rows stay in its files, so an erasure must reach it even after its query has changed.
	Sources []string `json:"sources,omitempty"`
	// FinalSources has the ids of the topics that the rollup's periods come from, once some of those are final.
	FinalSources []uuid.UUID `json:"final_sources,omitempty"`
	// IsComplete is false while the topic gets its first rows, or rows with other columns. No query may read it then.
	IsComplete bool `json:"complete"`
}

// Column is a column of a materialized view.
type Column struct {
	Name string `json:"name"`
	Type string `json:"type"` // as remote.storage.iceberg.columns declares it
}

// Owner is a caller, as it is stored.
type Owner struct {
	Name    []byte     `json:"name"`    // JSON would alter a string that is not UTF-8.
	Address netip.Addr `json:"address"` // ACLs may depend on it.
	// UserID is set if the owner has logged in as one of korvet's own users, who can be deleted.
	UserID string `json:"user_id,omitempty"`
	// Groups are those of another owner's token. Nothing tells whether it is still in them, so they can only deny.
	Groups []string `json:"groups,omitempty"`
}
