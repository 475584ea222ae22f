package catalog

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file makes tables of the system relations.

var (
	//go:embed relations.txt
	filledRelations string
	//go:embed relations_empty.txt
	emptyRelations string
)

type systemRelation struct {
	oid          uint32
	schema, name string
	columns      string // as in relations.txt
	isEmpty      bool
}

// systemRelations has them by their qualified names.
var systemRelations = sync.OnceValue(func() map[string]*systemRelation {
	all := map[string]*systemRelation{}
	for _, file := range []string{filledRelations, emptyRelations} {
		for _, paragraph := range strings.Split(file, "\n\n")[1:] {
			heading, columns, _ := strings.Cut(paragraph, "\n")
			name, oid, _ := strings.Cut(heading, " ")
			relation := &systemRelation{oid: mustOID(oid), schema: systemSchema, columns: columns, isEmpty: file == emptyRelations}

			var isStandard bool
			relation.name, isStandard = strings.CutPrefix(name, standardSchema+".")
			if isStandard {
				relation.schema = standardSchema
			}
			all[relation.schema+"."+relation.name] = relation
		}
	}
	return all
})

// findSystemRelation returns nil if there is none. As in PostgreSQL, pg_catalog comes first in every search path.
func findSystemRelation(schema, name string) *systemRelation {
	if schema != standardSchema && !strings.HasPrefix(name, "pg_") {
		return nil
	}
	return systemRelations()[cmp.Or(schema, systemSchema)+"."+name]
}

// listing is the rows of a system relation, as DuckDB gets them.
type listing struct {
	columns []string // those that the rows have a cell for
	json    string   // the SQL for an array of arrays
}

// systemTable returns a table whose one column has each row's list of cells. A value is computed from that where the
// query reads it, so the SQL stays short although the relation is wide.
func (r *Reading) systemTable(system *systemRelation) (*compile.Relation, error) {
	r.env.IsVolatile = true
	rows, err := r.list(system)
	if err != nil {
		return nil, err
	}

	relation := &compile.Relation{Schema: system.schema, Name: system.name}
	relation.SQL = `(SELECT unnest(from_json(` + rows.json + `, '[["VARCHAR"]]')) AS cells)`
	if system.isEmpty {
		relation.SQL = "(SELECT CAST(NULL AS VARCHAR[]) AS cells WHERE false)" // DuckDB drops what is joined with it.
	}

	definitions := columnSeparator().Split(strings.TrimSpace(system.columns), -1)
	for i, definition := range append(definitions, fmt.Sprint("tableoid oid=", system.oid)) {
		declaration, constant, isConstant := strings.Cut(definition, "=")
		name, typeName, _ := strings.Cut(declaration, " ")
		t := mustType(typeName)

		// The compiler tells columns apart by their SQL, so each has its own index. Beyond a row's cells, it gives NULL.
		index := cmp.Or(slices.Index(rows.columns, name)+1, len(rows.columns)+i+1)
		read := func(alias string) (builtin.Value, error) {
			if !isConstant {
				return builtin.Value{SQL: fmt.Sprintf("CAST(%s.cells[%d] AS %s)", alias, index, t.DuckDB()), Type: t}, nil
			}
			v, err := r.constant(constant, t)
			return builtin.Value{SQL: fmt.Sprintf("(CASE WHEN len(%s.cells) < %d THEN %s END)", alias, index, v.SQL), Type: t}, err
		}
		relation.Columns = append(relation.Columns, compile.RelationColumn{Name: name, IsHidden: i == len(definitions), Read: read})
	}
	return relation, nil
}

var columnSeparator = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`,\s+`) })

func (r *Reading) constant(text string, t types.Type) (builtin.Value, error) {
	switch text {
	case "$user":
		return builtin.Value{SQL: r.env.Quote(r.session.User)}, nil
	case "$database":
		return builtin.Value{SQL: r.env.Quote(r.session.Database)}, nil
	}
	return r.env.Literal(text, t)
}

func (r *Reading) list(system *systemRelation) (listing, error) {
	if known, ok := r.listed[system]; ok {
		return known, nil
	}
	filler, hasFiller := fillers()[system.name]
	if !hasFiller || r.statement.Use == ToDescribe {
		return listing{json: "'[[]]'"}, nil // One row has all of the constants.
	}

	rows, err := filler.rows(r)
	if err != nil {
		return listing{}, err
	}
	r.listed[system] = listing{strings.Fields(filler.columns), r.jsonVariable(rows)}
	return r.listed[system], nil
}

// jsonVariable returns the SQL for a value's JSON, which travels beside the query.
func (r *Reading) jsonVariable(value any) string {
	text, _ := json.Marshal(value) // Texts, integers and booleans always encode.
	return r.env.Variable(string(text))
}

// mustType returns the type of a column in relations.txt.
func mustType(name string) types.Type {
	element, isArray := strings.CutSuffix(name, "[]")
	t, ok := types.ByName(element)
	switch {
	case !ok:
		panic("unknown type in the catalog: " + name)
	case isArray:
		return t.Array()
	}
	return t
}
