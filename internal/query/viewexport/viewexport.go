// Package viewexport has the form in which a broker gives views to the DuckDB of korvet sql. A definition is only text, so
// that DuckDB still reads each table with the user's own rights.
package viewexport

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
)

// Request asks for the definitions of some views.
type Request struct {
	Names    []string `json:"names" doc:"The views to define. Other names are ignored."`
	TimeZone string   `json:"time_zone" doc:"In which the views of PostgreSQL's dialect compute. UTC by default."`
	Wait     bool     `json:"wait" doc:"Waits for a materialized view that is getting its first rows, as a query does."`
}

// Response answers a Request.
type Response struct {
	Readable    []Readable   `json:"readable" doc:"All views that the caller may read."`
	Definitions []Definition `json:"definitions"`
}

// Readable names a view.
type Readable struct {
	Name       string `json:"name"`
	IsCompiled bool   `json:"compiled" doc:"Has a part in PostgreSQL's dialect, and so holds only for one time zone."`
}

// Definition has either a query or an error.
type Definition struct {
	Name  string `json:"name"`
	Error string `json:"error,omitempty" doc:"Why the caller cannot read the view now."`
	SQL   string `json:"sql,omitempty" doc:"A query in DuckDB's dialect that names no other view."`

	Tables     []string       `json:"tables,omitempty" doc:"The live tables that the query may name without a schema."`
	WrittenFor []TableColumns `json:"written_for,omitempty" doc:"The query holds only while these tables keep their columns."`
	IsVolatile bool           `json:"volatile,omitempty" doc:"The query has the present time, or another passing value, as a constant."`
	Warnings   []string       `json:"warnings,omitempty"`
}

// TableColumns identifies the columns that a table has had.
type TableColumns struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Digest    string `json:"digest"`
}

// Digest covers all that a compiled query depends on in a table. columns are those of backfill.ShownColumns.
func Digest(stored *catalogrelay.Table, columns []iceberg.NestedField) string {
	digest := sha256.New()
	fmt.Fprintf(digest, "%q", stored.Properties[notices.VerbatimProperty])
	for _, column := range columns {
		fmt.Fprintf(digest, " %q %q %q", column.Name, column.Doc, column.Type)
	}
	return hex.EncodeToString(digest.Sum(nil))
}
