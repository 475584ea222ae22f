package sqltext

import "strings"

const (
	clauseWords = "select from join on using where group having qualify window order partition limit set values"
	// notAliases are the unreserved words that can follow a table's name.
	notAliases = "set using values"
)

// outline is the structure of one statement, as far as its brackets and keywords show it.
type outline struct {
	tokens  statement
	places  []place // by token
	sources []source
	ctes    map[string]bool
	// subqueries has the aliases of the subqueries in FROM clauses.
	subqueries map[string]bool
	// aliases has, for each alias of a column, the first few queries that define it.
	aliases map[string][]*bracket
}

// bracket is a pair of brackets, or the whole statement.
type bracket struct {
	outer       *bracket
	open, close int    // the indexes of its tokens; close is beyond the statement if it is missing
	function    string // the word before it
	clause      string // the last of clauseWords within it so far
	query       *bracket
	isSource    bool // it stands where a table can
}

// place says where a token is.
type place struct {
	in     *bracket
	clause string
	isName bool // of a table or a table's alias, and so of no column
}

// source is a table or table function that a statement reads.
type source struct {
	name, namespace, alias string
	travels                bool // it has an AT clause
}

func newOutline(tokens statement) *outline {
	o := &outline{
		tokens: tokens, places: make([]place, len(tokens)),
		ctes: map[string]bool{}, subqueries: map[string]bool{}, aliases: map[string][]*bracket{},
	}

	in := &bracket{open: -1, close: len(tokens)}
	in.query = in
	for i, t := range tokens {
		if t.is(") ] }") && in.outer != nil {
			in = o.leave(in, i)
		}
		if o.beginsClause(in, i) {
			in.clause = t.text
		}
		if t.is("select") {
			in.query = in
		}

		o.places[i].in = in
		o.places[i].clause = in.clause
		o.noteName(in, i)
		if t.is("( [ {") {
			in = o.enter(in, i)
		}
	}
	return o
}

func (o *outline) enter(outer *bracket, i int) *bracket {
	b := &bracket{outer: outer, open: i, close: len(o.tokens), query: outer.query, isSource: o.expectsSource(outer, i)}
	if before := o.tokens.at(i - 1); before.kind == word && o.tokens[i].is("(") {
		b.function = before.text
	}
	return b
}

func (o *outline) leave(b *bracket, i int) (outer *bracket) {
	b.close = i
	if b.isSource {
		alias, _ := o.aliasAfter(i)
		o.subqueries[alias] = true
	}
	return b.outer
}

func (o *outline) beginsClause(in *bracket, i int) bool {
	t, before := o.tokens[i], o.tokens.at(i-1)
	switch {
	case !t.is(clauseWords) || before.is("."):
		return false
	case t.is("partition"):
		return o.tokens.at(i + 1).is("by")
	case t.is("from"):
		return !before.is("distinct") && !hasWord("extract substring trim overlay", in.function)
	}
	return true
}

// expectsSource reports whether a table can stand at an index.
func (o *outline) expectsSource(in *bracket, i int) bool {
	before := o.tokens.at(i - 1)
	switch {
	case before.is("from join"):
		return hasWord("from join", in.clause)
	case before.is(","):
		return hasWord("from join on using", in.clause)
	case before.is("("):
		return in.isSource && in.open == i-1
	case before.is(":"): // The alias comes first, as in FROM t: trips.
		return hasWord("from join", in.clause)
	}
	return before.is("summarize table pivot unpivot") || (i == 1 && before.is("copy update"))
}

// noteName records the token at an index if it names a table, a common table expression or a column's alias.
func (o *outline) noteName(in *bracket, i int) {
	const maxDefinitions = 8
	t, before := o.tokens[i], o.tokens.at(i-1)
	switch {
	case o.places[i].isName:
	case o.expectsSource(in, i) && (t.isName() || t.kind == constant):
		o.noteSource(i)
	case !t.isName():
	case before.is("with recursive ,") && o.tokens.at(i+1).is("as") && o.tokens.at(i+2).is("( materialized not"):
		o.ctes[t.text] = true
		o.places[i].isName = true
	case before.is("as") || (in.clause == "select" && o.tokens.isBareAlias(i)):
		o.places[i].isName = true
		if len(o.aliases[t.text]) < maxDefinitions {
			o.aliases[t.text] = append(o.aliases[t.text], in.query)
		}
	}
}

// isBareAlias reports whether a name in a SELECT list is the alias of a call or cast, written without AS.
func (s statement) isBareAlias(i int) bool {
	followsExpression := s.at(i-1).is(")") || s.at(i-2).is("::")
	return followsExpression && s.at(i+1).is(", from")
}

// noteSource reads a source such as korvet.trips AS t AT (VERSION => 1).
func (o *outline) noteSource(first int) {
	s := source{name: o.tokens[first].text}
	last := first
	o.places[first].isName = true
	for o.tokens.at(last+1).is(".") && last+2 < len(o.tokens) {
		last += 2
		s.namespace = s.name
		s.name = o.tokens[last].text
		o.places[last].isName = true
	}
	if o.tokens.at(last + 1).is(":") {
		return
	}

	s.alias, last = o.aliasAfter(last)
	if o.tokens.at(first - 1).is(":") {
		s.alias = o.tokens.at(first - 2).text
	}
	s.travels = o.tokens.at(last+1).is("at") && o.tokens.at(last+2).is("(")
	o.sources = append(o.sources, s)
}

// aliasAfter returns the alias of a source that ends at an index, or "", and the index at which the alias ends.
func (o *outline) aliasAfter(end int) (alias string, last int) {
	i := end + 1
	if o.tokens.at(i).is("as") {
		i++
	}
	t := o.tokens.at(i)
	if !t.isName() || t.is(notAliases) {
		return "", end
	}

	o.places[i].isName = true
	return t.text, i
}

// creates returns the name of the view or table that the statement creates, or "".
func (o *outline) creates() string {
	if !o.tokens[0].is("create") {
		return ""
	}
	for i, t := range o.tokens {
		if t.is("as") {
			return o.tokens.at(i - 1).text
		}
	}
	return ""
}

// selects returns the namespace that the statement makes the current one, or "".
func (o *outline) selects() string {
	setsPath := o.tokens[0].is("set") && o.tokens.at(1).is("schema search_path")
	if !setsPath && !o.tokens[0].is("use") {
		return ""
	}

	last := o.tokens[len(o.tokens)-1]
	if last.kind == constant { // It may have the catalog's name too.
		return last.text[strings.LastIndexByte(last.text, '.')+1:]
	}
	return last.text
}
