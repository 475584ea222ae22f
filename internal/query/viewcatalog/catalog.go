// Package viewcatalog lets callers define and use views, with their own rights. See docs/adr/views.md.
//
//   - A view is only text. A query that names it gets that text in a WITH clause, so it passes the engine's guards at each
//     use, and reads no table that its reader could not.
//   - Whoever changes a view must be able to run it, and becomes its owner. So nobody can make another's materialized view
//     publish a table that they cannot read themselves.
//   - Views refer to each other by name. A transaction can swap a new view into a name, and the views that use it stay.
//
// All errors are of the type *engine.Error.
package viewcatalog

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/users"
)

// Settings configure a Catalog. Their functions must be safe for concurrent use.
type Settings struct {
	Namespace string // of the copied tables
	Engine    *engine.Engine
	Store     *views.Store
	Topics    Topics
	Refresher Refresher
	// Translate compiles a view in PostgreSQL's dialect. It finds other views through the reader.
	Translate func(ctx context.Context, r *Reader, v *views.View) (*Translation, error)

	// FindTable returns the table that a query finds by a name, or the zero value.
	FindTable func(name string) metadata.Table
	// Access returns the rights of the security.Caller in a context.
	Access func(context.Context) (acl.Access, error)
	// Standing describes one of korvet's own users, from memory.
	Standing func(name string) (users.Standing, error)
	// CheckFormat fails if the installation's storage format is too old for views.
	CheckFormat func() error
	Audit       *audit.Log // may be nil
}

// Topics is the cluster's topics; metadata.Topics implements it.
type Topics interface {
	All() []*metadata.Topic
	// RefreshTopics makes All include every change from before the call.
	RefreshTopics(ctx context.Context) error
}

// Refresher keeps the topics of materialized views; refresh.Refresher implements it. It is safe for concurrent use.
type Refresher interface {
	// Try computes a view that is not stored yet, on the views of a set, and returns why its first refresh would fail. It
	// writes nothing.
	Try(ctx context.Context, set views.Set, v *views.View) error
	// Wake makes this broker look for requests now.
	Wake()
	// DeleteTopic deletes the topic of a view that has been dropped, if there is one.
	DeleteTopic(ctx context.Context, name string) error
}

// Translation is a view of another dialect in DuckDB's SQL.
type Translation struct {
	// SQL reads no variables. Its columns have the view's names, and DuckDB's types for their values.
	SQL    string
	Tables []*engine.Table // those that SQL was written for
	// Uses has the names of the views and the live tables in the view's own text.
	Uses []string
	// IsVolatile means that SQL has the present time as a constant, or the rows of a system catalog.
	IsVolatile bool
}

// Catalog is safe for concurrent use.
type Catalog struct {
	settings   Settings
	now        func() time.Time
	references *cache[[]engine.Reference] // by a query's text
	columns    *cache[[]result.Column]    // by the text of a view and the columns of its tables
}

// New returns a catalog. It sends no request.
func New(s Settings) *Catalog {
	return &Catalog{
		settings: s, now: time.Now,
		references: newCache(func(r engine.Reference) int { return len(r.Schema) + len(r.Name) }),
		columns:    newCache(func(c result.Column) int { return len(c.Name) + len(c.Type) }),
	}
}

// Views returns the current views, with the changes of a draft. While Redis is down it returns the last known ones, so that
// queries which need no Redis go on.
func (c *Catalog) Views(ctx context.Context, d Draft) (views.Set, error) {
	stored, err := c.settings.Store.Current(ctx)
	if last := c.settings.Store.Last(); errors.Is(err, metadata.ErrUnavailable) && last != nil {
		stored, err = last, nil
	}
	if err != nil {
		return nil, unavailable(err)
	}
	return d.over(stored), nil
}

// topicNamed returns the topic whose table has or would have a name, or nil.
func (c *Catalog) topicNamed(name string) *metadata.Topic {
	table := c.settings.FindTable(name) // Its name may have a suffix.
	for _, t := range c.settings.Topics.All() {
		if t.ID == table.TopicID || (len(t.Name) == len(name) && metadata.TableName(t.Name) == name) {
			return t
		}
	}
	return nil
}

func (c *Catalog) access(ctx context.Context) (acl.Access, error) {
	access, err := c.settings.Access(ctx)
	if err != nil {
		return access, unavailable(err)
	}
	return access, nil
}
