package dialect

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// In a subquery, DuckDB prefers an alias to a column of the outer query, and PostgreSQL sees only the column. So a
// subquery that can have such columns gets an alias only where it needs one.

// hidesNames reports whether nothing outside the bracket at an index reads the aliases inside. isHidden tells the same
// for the range around the bracket.
func (s syntax) hidesNames(open int, inFrom, isHidden bool) bool {
	before := s.At(open - 1)
	isSetOperand := before.Is(setOperators) || before.Is("all distinct") && s.At(open-2).Is(setOperators)
	switch {
	case before.Is("as materialized join lateral"), inFrom && before.Is("from ,"):
		return false
	case open == 0, before.Is("( ) ;"), isSetOperand:
		return isHidden
	}
	return true
}

const setOperators = "union intersect except"

// sortKeys returns the names that are whole items of ORDER BY or GROUP BY, where PostgreSQL sees aliases too.
func (s syntax) sortKeys(terms []term) map[string]bool {
	keys := map[string]bool{}
	isListing := false
	for _, t := range terms {
		if s.isClause(t) {
			isListing = s.At(t.start).Is("order group")
		}

		isWhole := s.At(t.start-1).Is("by ,") && s.At(t.end).Class != sqltext.Operator
		if isListing && isWhole && t.kind == reference && t.end == t.start+1 {
			keys[s.At(t.start).Name()] = true
		}
	}
	return keys
}

// lateralAlias returns the index of x in LATERAL (SELECT …) x, if the names of all columns can be listed after it.
func (n *namer) lateralAlias(within span, terms []term) (alias int, ok bool) {
	if !n.At(within.start-2).Is("lateral") || !n.At(within.start).Is("select") {
		return 0, false
	}

	alias = within.end + 1
	if n.At(alias).Is("as") {
		alias++
	}
	items := n.selectItems(terms[1:])
	hasSpecialItem := slices.ContainsFunc(items, func(item []term) bool { return !n.endsWithAlias(item) && n.isSpecial(item) })
	return alias, n.isAlias(alias) && !n.At(alias+1).Is("(") && len(items) > 0 && !hasSpecialItem
}

func (n *namer) listColumns(alias int, names []string) {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = sqltext.Identifier(strings.ToValidUTF8(name[:min(len(name), maxCopiedBytes)], ""))
	}
	n.insertAfter(alias, "("+strings.Join(quoted, ", ")+")")
}
