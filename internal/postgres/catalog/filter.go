package catalog

import (
	"slices"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// filter reports whether a table's columns can be in a result. It may be wrong only by saying yes.
type filter func(table) bool

func everyTable(table) bool { return true }
func noTable(table) bool    { return false }

func anyOf(filters []filter) filter {
	return func(t table) bool { return slices.ContainsFunc(filters, func(f filter) bool { return f(t) }) }
}

func allOf(filters []filter) filter {
	return func(t table) bool { return !slices.ContainsFunc(filters, func(f filter) bool { return !f(t) }) }
}

// maxConditions bounds the work for each table. Further conditions are taken to be true.
const maxConditions = 200

// columnFilter finds the tables whose columns a query can show, since loading a live table is expensive. It reads the
// WHERE clause of each SELECT that lists columns, and takes what it does not understand to be true. It assumes that a
// table's name in such a clause is that of the table that has the columns.
func columnFilter(query sqltext.Lexemes, parameters []string) filter {
	c := conditions{query: query, partners: pairCases(query), parameters: parameters}

	var filters []filter
	for _, s := range findSelects(query) {
		if s.lists == 0 {
			continue
		}
		c.ignoresNames = s.lists > 1 // A name may restrict only one of the lists.
		filters = append(filters, c.read(s.whereStart, s.whereEnd))
	}
	return anyOf(filters)
}

// selection is one SELECT, without its subqueries.
type selection struct {
	lists                int // how often it reads a catalog of columns
	whereStart, whereEnd int // indexes of lexemes; both are 0 without that clause
}

func findSelects(query sqltext.Lexemes) []*selection {
	// A level is the inside of a parenthesis. It belongs to the SELECT around it until it begins one of its own.
	type level struct {
		*selection
		isOwner bool
	}
	all := []*selection{{}}
	levels := []level{{all[0], true}}

	for i, l := range query {
		top := &levels[len(levels)-1]
		isInWhere := top.isOwner && top.whereStart > 0 && top.whereEnd == 0
		if isInWhere && l.Is(") ; group having window qualify order limit offset fetch union except intersect") {
			top.whereEnd = i
		}

		// In DuckDB, a query can also begin with FROM or TABLE.
		beginsQuery := l.Is("select union except intersect") || (l.Is("from table with") && query.At(i-1).Is("("))
		switch {
		case l.Is("("):
			levels = append(levels, level{top.selection, false})
		case l.Is(")") && len(levels) > 1:
			levels = levels[:len(levels)-1]
		case beginsQuery:
			*top = level{&selection{}, true}
			all = append(all, top.selection)
		case l.Is("where") && top.isOwner:
			top.whereStart = i + 1
		case needAt(query, i) == needsColumns && !query.At(i+1).Is("."):
			top.lists++
		}
	}

	if last := levels[0]; last.whereStart > 0 && last.whereEnd == 0 {
		last.whereEnd = len(query)
	}
	return all
}

// pairCases is like Partners, but also gives each CASE its END.
func pairCases(query sqltext.Lexemes) []int {
	partners := query.Partners()
	var open []int
	for i, l := range query {
		switch {
		case l.Is("case"):
			open = append(open, i)
		case l.Is("end") && len(open) > 0:
			partners[open[len(open)-1]] = i
			open = open[:len(open)-1]
		}
	}
	return partners
}

// conditions turns the conditions of a query into filters. Its ranges of lexemes exclude their end.
type conditions struct {
	query        sqltext.Lexemes
	partners     []int
	parameters   []string
	ignoresNames bool
	count        int
}

func (c *conditions) read(start, end int) filter {
	c.count++
	if start >= end || c.count > maxConditions {
		return everyTable
	}

	if parts := c.split(start, end, "or"); len(parts) > 1 {
		return anyOf(c.readAll(parts))
	}
	if parts := c.split(start, end, "and"); len(parts) > 1 {
		return allOf(c.readAll(parts))
	}

	isEnclosed := c.partners[start] == end-1
	switch {
	case isEnclosed && c.query[start].Is("(") && !c.query[start+1].Is("select with from"):
		return c.read(start+1, end-1)
	case isEnclosed && c.query[start].Is("case"):
		branches := c.split(start+1, end-1, "when then else")
		return anyOf(c.readAll(slices.DeleteFunc(branches, func(b span) bool { return !c.query[b.start-1].Is("then else") })))
	}
	return c.comparison(c.query[start:end])
}

type span struct{ start, end int }

// readAll always returns a bounded number of filters, which suit both anyOf and allOf.
func (c *conditions) readAll(parts []span) (filters []filter) {
	for _, part := range parts {
		filters = append(filters, c.read(part.start, part.end))
		if c.count > maxConditions {
			return append(filters, everyTable)
		}
	}
	return filters
}

// split divides a range at some keywords, unless they are inside brackets or a CASE.
func (c *conditions) split(start, end int, keywords string) (parts []span) {
	for i := start; i < end; i = max(i, c.partners[i]) + 1 {
		if c.query[i].Is(keywords) {
			parts = append(parts, span{start, i})
			start = i + 1
		}
	}
	return append(parts, span{start, end})
}
