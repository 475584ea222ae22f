package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// DuckDB computes a correlated subquery once for each distinct value of the outer columns that it reads. But equal values
// may differ, as 0 and -0 do, or 1 day and 24 hours. So a subquery that reads such a column also reads its text.

// formPrefix begins the quoted names of the columns with those texts.
const formPrefix = `"#form`

// forms has the columns of an item in FROM, or of a layer of groups, whose equal values may differ.
type forms struct {
	alias   string
	columns []string // their SQL
	outputs []string // the texts that are read
}

func hasSeveralForms(t types.Type) bool {
	if t.Element != nil {
		return hasSeveralForms(*t.Element)
	}
	return t.Is(types.Float4, types.Float8, types.Interval) ||
		slices.ContainsFunc(t.Fields, func(field types.Field) bool { return hasSeveralForms(field.Type) })
}

// newForms returns those of the columns under an alias, and registers them with the level.
func (l *level) newForms(alias string, columns ...*column) *forms {
	f := &forms{alias: alias}
	for _, column := range columns {
		f.note(column.value)
	}
	l.forms = append(l.forms, f)
	return f
}

func (f *forms) note(v builtin.Value) {
	if hasSeveralForms(v.Type) && !slices.Contains(f.columns, v.SQL) {
		f.columns = append(f.columns, v.SQL)
	}
}

// addTo adds the texts that are read to the item's SQL, which ends with its alias.
func (f *forms) addTo(sql string) string {
	if f.outputs == nil {
		return sql
	}
	return fmt.Sprintf("(SELECT *, %s FROM %s) AS %s", strings.Join(f.outputs, ", "), sql, f.alias)
}

// correlated returns a value of the level as a subquery must read it.
func (l *level) correlated(v builtin.Value) builtin.Value {
	var conditions []string
	for _, f := range l.forms {
		for i, column := range f.columns {
			if !strings.Contains(v.SQL, column) {
				continue
			}

			name := fmt.Sprintf(`%s%d"`, formPrefix, i+1)
			output := "CAST(" + column + " AS VARCHAR) AS " + name
			if !slices.Contains(f.outputs, output) {
				f.outputs = append(f.outputs, output)
			}
			conditions = append(conditions, f.alias+"."+name+" IS DISTINCT FROM ''") // No such text is empty.
		}
	}

	if conditions == nil {
		return v
	}
	return builtin.Value{SQL: "(CASE WHEN " + strings.Join(conditions, " AND ") + " THEN " + v.SQL + " END)", Type: v.Type}
}

// imported returns a value of the scope owner, which is this one or surrounds it, as this one must read it.
func (s *scope) imported(owner *scope, v builtin.Value) builtin.Value {
	if owner.level == s.level {
		return v
	}
	return owner.level.correlated(v)
}
