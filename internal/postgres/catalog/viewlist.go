package catalog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// This file lists the views, their indexes and their comments for the system relations.

func (r *Reading) readableViews() ([]*views.View, error) {
	if err := r.needViews(); err != nil || r.reader == nil {
		return nil, err
	}
	return r.reader.Readable(), nil
}

// withViews numbers the topics' tables, the views and their indexes. A materialized view takes the place of its live table.
func withViews(topics []string, readable []*views.View) []table {
	own := map[string]table{} // by the names from which their OIDs follow
	for _, v := range readable {
		own[v.Name] = table{schema: liveSchema, name: v.Name, view: v}
		for _, index := range indexesOf(v) {
			own[v.Name+" "+index.Name] = table{schema: liveSchema, name: index.Name, view: v, index: &index}
		}
	}

	names := slices.Clone(topics)
	isTopic := map[string]bool{}
	for _, name := range topics {
		isTopic[name] = true
	}
	for name := range own {
		if !isTopic[name] {
			names = append(names, name)
		}
	}

	var tables []table
	for _, t := range numberTables(names) {
		if other, isOwn := own[t.name]; isOwn && t.schema == liveSchema {
			other.oid = t.oid
			tables = append(tables, other)
		} else if isTopic[t.name] {
			tables = append(tables, t)
		}
	}
	return tables
}

func indexesOf(v *views.View) []views.Index {
	if !v.IsMaterialized() {
		return nil
	}
	return v.Materialization.Indexes
}

// viewsOf is tablesOf for kinds that no topic's table has. It does not list the topics if there are no views.
func (r *Reading) viewsOf(kinds ...kind) ([]table, error) {
	readable, err := r.readableViews()
	if err != nil || len(readable) == 0 {
		return nil, err
	}
	return r.tablesOf(kinds...)
}

// describe returns the columns that a query of a view would have. It is safe for concurrent use.
func (r *Reading) describe(ctx context.Context, v *views.View) ([]types.Field, error) {
	if r.statement.Use == ToTranslate {
		return nil, errColumnsInView
	}
	parsed, err := compile.Parse("TABLE " + liveSchema.name + "." + sqltext.Identifier(v.Name))
	if err != nil {
		return nil, err
	}

	// With a reading of its own, the view does not become a part of the statement.
	env := &builtin.Env{Zone: r.env.Zone, TransactionStart: r.env.TransactionStart, StatementStart: r.env.StatementStart}
	described, err := parsed.Compile(env, r.Read(ctx, r.session, env, Statement{Tree: parsed.Tree, Use: ToDescribe}), nil)
	if err != nil {
		return nil, err
	}
	return described.Columns, nil
}

// viewColumns returns the columns of a view, or of an index on one.
func (r *Reading) viewColumns(ctx context.Context, t *table) ([]types.Field, error) {
	all, err := r.describe(ctx, t.view)
	if err != nil || t.index == nil {
		return all, err
	}

	var indexed []types.Field
	for _, name := range t.index.Columns {
		if i := slices.IndexFunc(all, func(f types.Field) bool { return f.Name == name }); i >= 0 {
			indexed = append(indexed, all[i])
		}
	}
	return indexed, nil
}

// columnNames returns none for a view whose query fails, so that it does not hide the others.
func (r *Reading) columnNames(v *views.View) (names []string, _ error) {
	if viewcatalog.IsFilled(v) {
		for _, column := range v.Materialization.Result.Columns {
			names = append(names, column.Name)
		}
		return names, nil
	}

	columns, err := r.describe(r.ctx, v)
	if r.statement.Use == ToTranslate {
		return nil, err
	}
	for _, column := range columns {
		names = append(names, column.Name)
	}
	return names, context.Cause(r.ctx)
}

// definitionOf returns a view's query as it was written, in either dialect.
func definitionOf(v *views.View) string {
	if len(v.ColumnNames) == 0 {
		return v.Query + ";"
	}
	return fmt.Sprintf("SELECT * FROM (%s) AS %s (%s);", v.Query, builtin.QuoteName(v.Name), nameList(v.ColumnNames))
}

func nameList(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = builtin.QuoteName(name)
	}
	return strings.Join(quoted, ", ")
}

func indexDefinitionOf(t table) string {
	unique := ""
	if t.index.IsUnique {
		unique = "UNIQUE "
	}
	return fmt.Sprintf("CREATE %sINDEX %s ON %s.%s USING %s (%s)", unique, builtin.QuoteName(t.name), t.schema.name,
		builtin.QuoteName(t.view.Name), t.index.Method, nameList(t.index.Columns))
}

// viewRows returns the filler's function for views of a kind.
func viewRows(k kind) func(*Reading) ([]row, error) {
	return func(r *Reading) ([]row, error) {
		tables, err := r.viewsOf(k)
		return rowsOf(tables, func(t table) row {
			return row{t.schema.name, t.name, definitionOf(t.view), string(t.view.Owner.Name), t.hasIndexes(), viewcatalog.IsFilled(t.view)}
		}), err
	}
}

const tableMethodOID = 2

// indexMethods has the OIDs of PostgreSQL's. An index with another method is listed as a btree.
var indexMethods = map[string]uint32{"btree": 403, "hash": 405, "gist": 783, "gin": 2742, "brin": 3580, "spgist": 4000}

func methodRows(*Reading) ([]row, error) {
	rows := []row{{tableMethodOID, "iceberg", "t"}}
	for _, name := range slices.Sorted(maps.Keys(indexMethods)) {
		rows = append(rows, row{indexMethods[name], name, "i"})
	}
	return rows, nil
}

func (t table) methodOID() uint32 {
	switch t.kind() {
	case plainView:
		return 0
	case viewIndex:
		return cmp.Or(indexMethods[t.index.Method], indexMethods["btree"])
	}
	return tableMethodOID
}

func indexRows(r *Reading) ([]row, error) {
	tables, err := r.viewsOf(materializedView, viewIndex)
	if err != nil {
		return nil, err
	}
	viewOIDs := map[*views.View]uint32{}
	for _, t := range tables {
		if t.index == nil {
			viewOIDs[t.view] = t.oid
		}
	}

	rows := []row{}
	for _, t := range slices.DeleteFunc(tables, func(t table) bool { return t.index == nil }) {
		names, err := r.columnNames(t.view)
		if err != nil {
			return nil, err
		}

		var positions []int
		for _, name := range t.index.Columns {
			positions = append(positions, slices.Index(names, name)+1)
		}
		zeros := make([]int, len(positions))
		rows = append(rows, row{t.oid, viewOIDs[t.view], len(positions), len(positions), t.index.IsUnique, positions, zeros, zeros, zeros})
	}
	return rows, nil
}

func indexDefinitionRows(r *Reading) ([]row, error) {
	tables, err := r.viewsOf(viewIndex)
	return rowsOf(tables, func(t table) row { return row{t.schema.name, t.view.Name, t.name, indexDefinitionOf(t)} }), err
}

// part is a relation if its position is 0, and otherwise one of its columns.
type part struct {
	oid      uint32
	position int
}

// partText is a text about a part.
type partText struct {
	part
	text string
}

func (r *Reading) comments() (comments []partText, _ error) {
	tables, err := r.viewsOf(plainView, materializedView)
	if err != nil {
		return nil, err
	}

	for _, t := range tables {
		if t.view.Comment != "" {
			comments = append(comments, partText{part{t.oid, 0}, t.view.Comment})
		}
		if len(t.view.ColumnComments) == 0 {
			continue
		}

		names, err := r.columnNames(t.view)
		if err != nil {
			return nil, err
		}
		for i, name := range names {
			if comment := t.view.ColumnComments[name]; comment != "" {
				comments = append(comments, partText{part{t.oid, i + 1}, comment})
			}
		}
	}
	return comments, nil
}

func commentRows(r *Reading) ([]row, error) {
	comments, err := r.comments()
	return rowsOf(comments, func(c partText) row { return row{c.oid, c.position, c.text} }), err
}
