package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
)

// Queries rely on a function in FROM giving the elements of each row in their order, as in string_agg(tag, ',') over
// trips, unnest(tags) AS tag. DuckDB's lateral join reverses them. So a function that reads one table is computed in a
// select list over that table instead, which keeps the order and needs no join.

// expandable is an item in FROM whose rows no outer join pads, so that it may repeat them for the elements of sets.
type expandable struct {
	alias      string
	expansions []expansion
	forms      *forms
}

// expansion repeats each row for the elements of some sets.
type expansion struct {
	name string
	sets []rowSet

	isNumbered bool
	keepsEmpty bool // see place.keepsEmpty

	guards []string // the conditions of WHERE that apply before the sets are computed
}

// hostOf returns the only item that some sets read, or nil if they must be joined.
func (p place) hostOf(sets []rowSet) *expandable {
	var lists string
	for _, set := range sets {
		lists += set.SQL
	}

	// A join may drop the rows for which a function would fail.
	level := p.scope.level
	mustFollowJoin := len(p.before.sources) > 1+level.expansions() && builtin.MayRaise(lists)
	if (p.isPadded && !p.keepsEmpty) || mustFollowJoin || builtin.IsRooted(lists) {
		return nil
	}

	for _, item := range level.expandables {
		if builtin.ReadsOnly(lists, item.alias) {
			return item
		}
	}
	return nil
}

func (l *level) expansions() (count int) {
	for _, item := range l.expandables {
		count += len(item.expansions)
	}
	return count
}

// numberElements returns the columns that count the elements of each expansion.
func (l *level) numberElements() (columns []string) {
	for _, item := range l.expandables {
		for i := range item.expansions {
			columns = append(columns, item.number(i))
		}
	}
	return columns
}

// number returns the column that counts the elements of an expansion.
func (x *expandable) number(index int) string {
	e := &x.expansions[index]
	e.isNumbered = true
	return x.alias + "." + e.column(len(e.sets))
}

// placeGuards gives each expansion the conditions that read only the rows before it, and returns the others. DuckDB would
// not move a condition that may fail, and so would compute sets for rows that the query has ruled out.
func (l *level) placeGuards() (rest []string) {
	rest = slices.Clone(l.conditions)
	for _, item := range l.expandables {
		for i := range item.expansions {
			e := &item.expansions[i]
			e.guards = nil
			rest = slices.DeleteFunc(rest, func(condition string) bool {
				isRead := func(later expansion) bool { return strings.Contains(condition, later.prefix()) }
				isGuard := builtin.ReadsOnly(condition, item.alias) && !builtin.IsVolatile(condition) &&
					!slices.ContainsFunc(item.expansions[i:], isRead) && !strings.Contains(condition, formPrefix)
				if isGuard {
					e.guards = append(e.guards, condition)
				}
				return isGuard
			})
		}
	}
	return rest
}

// prefix begins the quoted names of the expansion's columns.
func (e expansion) prefix() string { return `"#` + e.name + "_" }

// column returns the name of a set's elements. After those of all sets come the numbers of the rows.
func (e expansion) column(index int) string {
	return e.prefix() + columnAlias(index) + `"`
}

// expand applies the expansions to the item's SQL, which ends with its alias.
func (x *expandable) expand(sql string) string {
	for _, e := range x.expansions {
		var lists, names []string
		for i, set := range e.sets {
			names = append(names, e.column(i))
			lists = append(lists, set.SQL+" AS "+names[i])
		}

		columns := sideBySide(names, e.isNumbered)
		for i := range columns {
			columns[i] += " AS " + e.column(i)
		}
		if e.keepsEmpty {
			columns = append(columns, "unnest([true]) AS "+e.column(len(columns)))
		}

		sql = fmt.Sprintf("(SELECT * EXCLUDE (%s), %s FROM (SELECT *, %s FROM %s%s)) AS %s",
			strings.Join(names, ", "), strings.Join(columns, ", "), strings.Join(lists, ", "), sql, where(e.guards...), x.alias)
	}
	return sql
}
