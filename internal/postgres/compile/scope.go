package compile

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// column is a value with a name.
type column struct {
	name  string
	value builtin.Value
}

func (c *column) is(other *column) bool {
	return c != nil && other != nil && c.value.SQL == other.value.SQL
}

// source is a table, a subquery or a function in FROM, under the name that qualifies its columns.
type source struct {
	schema, name string // The schema is "" if the name is an alias.
	columns      []*column
	hidden       []*column // see RelationColumn.IsHidden

	isScalar bool // It is a function with one column, for which its name also stands.

	// mark has the name of a column that is NULL only in the rows that an outer join has added. It is "" if there are no
	// such rows. The column is added to the SQL only if isMarked, since few queries ask for a whole row.
	mark     string
	isMarked bool
}

// namespace has what a part of FROM makes visible.
type namespace struct {
	sources []*source
	columns []*column // those that need no qualifier, in the order of a star
}

func (s *source) namespace() namespace { return namespace{[]*source{s}, s.columns} }

func (n namespace) with(other namespace) namespace {
	return namespace{slices.Concat(n.sources, other.sources), slices.Concat(n.columns, other.columns)}
}

// scope has what the expressions of one clause can see and use.
type scope struct {
	parent *scope // that of the surrounding query, or nil
	namespace
	commonTables map[string]*commonTable

	clause   clause
	level    *level
	grouping *grouping // nil unless the clause sees groups instead of rows
}

// level has what the clauses of one SELECT share.
type level struct {
	windows []*ast.WindowDef
	reads   int      // counts the references to its columns
	sets    []string // the lists of the set-returning functions in its outputs

	hasSortedWindow bool
	hasNestedSets   bool
	expandables     []*expandable // in its FROM, and in that of the subqueries that it has merged
	hasGroupingSets bool
	forms           []*forms // of the same items, and of its groups
	arrival         arrival
	position        func() string // that of its FROM

	conditions []string // of its WHERE, after those of the subqueries that it has merged
	groupedSet string   // a table for FROM that has the rows of a set-returning function in GROUP BY, or ""
}

// clause says which kinds of functions may stand in a place. Aggregates need a grouping.
type clause struct {
	name                      string
	allowsWindows, allowsSets bool
	isBranch                  bool // of CASE or COALESCE, which some rows may not take

	// innerSets collects those in the arguments of a set-returning function. It is nil elsewhere.
	innerSets *[]builtin.Value
}

func newScope(parent *scope) *scope { return &scope{parent: parent, level: &level{}} }

// in returns the scope for a clause that sees rows, and takes only scalar functions.
func (s *scope) in(name string) *scope {
	inner := *s
	inner.clause = clause{name: name}
	inner.grouping = nil
	return &inner
}

func (s *scope) seeing(n namespace) *scope {
	inner := *s
	inner.namespace = n
	return &inner
}

// named returns the columns with a name. PostgreSQL folds a name without quotes to lower case, while a record's field
// often has capitals. So if nothing matches exactly, case is ignored.
func named(columns []*column, name string, ignoresCase bool) []*column {
	return slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
		return c.name != name && (!ignoresCase || strings.ToLower(c.name) != name)
	})
}

// find returns the column that a reference names, and the scope that has it. It returns nil if there is none.
func (s *scope) find(parts []string) (*column, *scope, error) {
	name := parts[len(parts)-1]
	for _, ignoresCase := range []bool{false, true} {
		for owner := s; owner != nil; owner = owner.parent {
			candidates := owner.columns
			if len(parts) > 1 {
				source := owner.source(parts[:len(parts)-1])
				if source == nil {
					continue
				}
				candidates = slices.Concat(source.columns, source.hidden)
			}

			found := named(candidates, name, ignoresCase)
			if len(found) > 1 {
				return nil, nil, sqlstate.New(sqlstate.AmbiguousColumn, "column reference %q is ambiguous", name)
			}
			if len(found) == 1 {
				return found[0], owner, nil
			}
			if len(parts) > 1 {
				break
			}
		}
	}
	return nil, nil, nil
}

// source returns the one in this scope that a qualifier names, or nil.
func (s *scope) source(qualifier []string) *source {
	for _, source := range s.sources {
		if source.name == qualifier[len(qualifier)-1] && (len(qualifier) == 1 || source.schema == qualifier[len(qualifier)-2]) {
			return source
		}
	}
	return nil
}

func (s *scope) findSource(qualifier []string) (*source, *scope, error) {
	for owner := s; owner != nil; owner = owner.parent {
		if source := owner.source(qualifier); source != nil {
			return source, owner, nil
		}
	}

	name := qualifier[len(qualifier)-1]
	err := sqlstate.New(sqlstate.UndefinedTable, "missing FROM-clause entry for table %q", name)
	if column, _, _ := s.find(qualifier[:1]); column != nil && column.value.Type.Is(types.JSONB) {
		return nil, nil, err.WithHint("A nested column is jsonb. Read its fields with -> and ->>, as in " + column.name + "->>'name'.")
	}
	return nil, nil, err
}

// read returns the value of one of the scope's columns.
func (s *scope) read(c *column) (builtin.Value, error) {
	s.level.reads++
	if s.grouping == nil {
		return c.value, nil
	}

	for _, key := range s.grouping.keys {
		if c.is(key.column) {
			return key.grouped, nil
		}
	}
	return builtin.Value{}, sqlstate.New(sqlstate.GroupingError,
		"column %q must appear in the GROUP BY clause or be used in an aggregate function", c.name)
}

// readFrom returns the value of a column of the scope owner, which is this one or surrounds it.
func (s *scope) readFrom(owner *scope, c *column) (builtin.Value, error) {
	v, err := owner.read(c)
	return s.imported(owner, v), err
}

func (s *scope) reference(node *ast.ColumnRef) (builtin.Value, error) {
	parts := names(node.Fields)
	qualifier := parts[:len(parts)-1]
	if isStar(node.Fields) {
		if len(qualifier) == 0 {
			return builtin.Value{}, syntaxError("a star cannot stand here")
		}
		return s.wholeRow(qualifier)
	}

	column, owner, err := s.find(parts)
	switch {
	case err != nil:
		return builtin.Value{}, err
	case column != nil:
		return s.readFrom(owner, column)
	case len(qualifier) > 0:
		if _, _, err := s.findSource(qualifier); err != nil {
			return builtin.Value{}, err
		}
		return builtin.Value{}, sqlstate.New(sqlstate.UndefinedColumn, "column %s does not exist", strings.Join(parts, "."))
	}

	if _, _, err := s.findSource(parts); err == nil {
		return s.wholeRow(parts)
	}
	return builtin.Value{}, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", parts[0])
}

func isStar(fields []*ast.Node) bool {
	return len(fields) > 0 && fields[len(fields)-1].GetAStar() != nil
}

func (s *scope) wholeRow(qualifier []string) (builtin.Value, error) {
	source, owner, err := s.findSource(qualifier)
	if err != nil {
		return builtin.Value{}, err
	}

	fieldNames := make([]string, len(source.columns))
	values := make([]builtin.Value, len(source.columns))
	for i, column := range source.columns {
		fieldNames[i] = column.name
		values[i], err = s.readFrom(owner, column)
		if err != nil {
			return builtin.Value{}, err
		}
	}
	if source.isScalar {
		return values[0], nil
	}

	row := builtin.Row(fieldNames, values)
	if source.mark == "" {
		return row, nil
	}
	if owner.grouping != nil {
		return row, builtin.Unsupported("a whole row of an outer join outside an aggregate of a grouped query")
	}
	source.isMarked = true
	row.SQL = "(CASE WHEN " + source.mark + " THEN " + row.SQL + " END)"
	return row, nil
}
