package sqltext

import "slices"

// ForPlanning returns the first statement in a form that DuckDB can bind to empty tables, and that reads the same columns in
// the same ways. It has no EXPLAIN, no time travel, and only the query of a COPY.
func (s Script) ForPlanning() string {
	if len(s.statements) == 0 {
		return ""
	}

	tokens := s.statements[0]
	for len(tokens) > 1 && tokens[0].is("explain analyze analyse") {
		tokens = tokens[1:]
	}

	var prefix string
	switch to := slices.IndexFunc(tokens, func(t token) bool { return t.is("to (") }); {
	case !tokens[0].is("copy") || to < 0:
	case to == 1 && tokens[to].is("("):
		tokens = tokens[to : tokens.closing(to)+1]
	case to > 1 && tokens[to].is("to"):
		prefix, tokens = "FROM ", tokens[1:to]
	}

	text := prefix
	from := tokens[0].start
	for i := 0; i < len(tokens); i++ {
		if tokens[i].is("at") && tokens.at(i+1).is("(") {
			text += s.source[from:tokens[i].start]
			i = tokens.closing(i + 1)
			from = tokens[i].end
		}
	}
	return text + s.source[from:tokens[len(tokens)-1].end]
}

// closing returns the index of the bracket that closes the one at an index, or else the last index.
func (s statement) closing(open int) int {
	depth := 0
	for i := open; i < len(s); i++ {
		switch {
		case s[i].is("("):
			depth++
		case s[i].is(")"):
			depth--
		}
		if depth == 0 {
			return i
		}
	}
	return len(s) - 1
}

// DefinesNames reports whether the first statement changes what names mean: it creates or drops a view or a macro, or selects
// a schema.
func (s Script) DefinesNames() bool {
	if len(s.statements) == 0 {
		return false
	}

	tokens := s.statements[0]
	if tokens[0].is("use") || (tokens[0].is("set reset") && tokens.at(1).is("schema search_path")) {
		return true
	}
	kind := 1
	for tokens.at(kind).is("or replace temp temporary") {
		kind++
	}
	return tokens[0].is("create drop alter") && tokens.at(kind).is("view macro function")
}
