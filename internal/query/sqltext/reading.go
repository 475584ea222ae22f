package sqltext

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Reading is what a script does with one table. It follows aliases, common table expressions and the script's own
// views. It does not know other tables' columns, so in a join a name without a table counts for each of them.
type Reading struct {
	uses       map[string][]Use // by column, in lower case
	functions  map[string]bool
	AllColumns bool // see Script.ReadsAllColumns
}

// Uses lists the places where a column is named.
func (r *Reading) Uses(column string) []Use { return r.uses[strings.ToLower(column)] }

// Calls reports whether a statement that reads the table calls a function, given in lower case.
func (r *Reading) Calls(function string) bool { return r.functions[function] }

// analysis holds what is derived from a script's tokens on demand.
type analysis struct {
	mu       sync.Mutex
	outlines []*outline
	readings map[string]*Reading // by table
}

// analyse returns the script's analysis with its outlines. The caller must unlock it.
func (s Script) analyse() *analysis {
	a := s.analysis
	if a == nil { // The zero Script is empty.
		a = &analysis{}
	}

	a.mu.Lock()
	if a.readings == nil {
		a.readings = map[string]*Reading{}
		for _, tokens := range s.statements {
			a.outlines = append(a.outlines, newOutline(tokens))
		}
	}
	return a
}

// Reading returns what the script does with a table of any namespace. The caller must not modify it.
func (s Script) Reading(table string) *Reading {
	a := s.analyse()
	defer a.mu.Unlock()

	table = strings.ToLower(table)
	if a.readings[table] == nil {
		a.readings[table] = newReading(a.outlines, table)
	}
	return a.readings[table]
}

func newReading(outlines []*outline, table string) *Reading {
	r := &Reading{uses: map[string][]Use{}, functions: map[string]bool{}}
	names := map[string]bool{table: true} // with the views on it
	redefined := map[string]bool{}        // the columns to which a view gives another meaning
	for _, o := range outlines {
		if !slices.ContainsFunc(o.sources, func(s source) bool { return names[s.name] }) {
			continue
		}

		var hidden map[string]bool
		if !slices.ContainsFunc(o.sources, func(s source) bool { return s.name == table }) {
			hidden = redefined
		}
		r.add(o, names, hidden)

		if view := o.creates(); view != "" {
			names[view] = true
			for alias := range o.aliases {
				redefined[alias] = true
			}
		}
	}
	return r
}

// add records the uses in a statement that reads the table by one of some names. It skips the hidden columns.
func (r *Reading) add(o *outline, names, hidden map[string]bool) {
	r.AllColumns = r.AllColumns || Script{statements: []statement{o.tokens}}.ReadsAllColumns()

	direct, derived := o.qualifiers(names)
	for i, t := range o.tokens {
		if t.kind == word && o.tokens.at(i+1).is("(") {
			r.functions[t.text] = true
		}
		if o.places[i].isName || !o.tokens.namesColumn(i) || hidden[t.text] {
			continue
		}

		first := i
		qualifier := ""
		if o.tokens.at(i - 1).is(".") {
			first = o.tokens.startOfName(i)
			qualifier = o.tokens.at(i - 2).text
		}
		isIndirect := first == i || derived[qualifier]
		if direct[qualifier] || (isIndirect && !o.meansAlias(i)) {
			use := o.useOf(first, i, 0)
			use.Qualified = first < i
			r.uses[t.text] = append(r.uses[t.text], use)
		}
	}
}

// qualifiers returns the names by which a statement refers to a table itself, and to the queries that may pass on its
// columns.
func (o *outline) qualifiers(names map[string]bool) (direct, derived map[string]bool) {
	direct = map[string]bool{}
	derived = maps.Clone(o.subqueries)
	for _, s := range o.sources {
		switch {
		case o.ctes[s.name]:
			derived[s.name] = true
			derived[s.alias] = true
		case names[s.name]:
			direct[s.name] = true
			direct[s.alias] = true
		}
	}

	delete(direct, "")
	delete(derived, "")
	return direct, derived
}

// startOfName returns the index at which a name such as korvet.trips.city begins, given that of its last part.
func (s statement) startOfName(last int) int {
	const maxParts = 4
	first := last
	for first >= 2 && s[first-1].is(".") && last-first < 2*(maxParts-1) {
		first -= 2
	}
	return first
}

// meansAlias reports whether the name at an index stands for a computed column. It does outside the query that defines
// the alias, and in that query's ORDER BY.
func (o *outline) meansAlias(i int) bool {
	at := o.places[i]
	return slices.ContainsFunc(o.aliases[o.tokens[i].text], func(query *bracket) bool {
		isOutside := i < query.open || i > query.close
		return isOutside || (at.in == query && at.clause == "order")
	})
}

// Tables lists the distinct names, in lower case, that stand where a table can. They include views and table functions.
func (s Script) Tables() (names []string) {
	a := s.analyse()
	defer a.mu.Unlock()

	for _, o := range a.outlines {
		for _, from := range o.sources {
			if !o.ctes[from.name] {
				names = append(names, from.name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// TravelsOutside reports whether the script gives a table an AT clause, unless the table is in a certain namespace.
func (s Script) TravelsOutside(namespace, table string) bool {
	a := s.analyse()
	defer a.mu.Unlock()

	var current string
	for _, o := range a.outlines {
		current = cmp.Or(o.selects(), current)
		for _, from := range o.sources {
			isOutside := !strings.EqualFold(cmp.Or(from.namespace, current), namespace)
			if from.travels && isOutside && strings.EqualFold(from.name, table) {
				return true
			}
		}
	}
	return false
}

// SetsTimeZone reports whether a statement chooses the session's time zone.
func (s Script) SetsTimeZone() bool {
	return slices.ContainsFunc(s.statements, func(tokens statement) bool {
		name := tokens.at(1)
		if name.is("session global local") {
			name = tokens.at(2)
		}
		return tokens[0].is("set pragma") && hasWord("timezone time", name.text)
	})
}
