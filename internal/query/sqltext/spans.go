package sqltext

// Span is the place of a statement or a shell command, in bytes and without its semicolon.
type Span struct{ Start, End int }

// Spans returns the places of the statements.
func (s Script) Spans() (spans []Span) {
	for _, tokens := range s.statements {
		spans = append(spans, Span{tokens[0].start, tokens[len(tokens)-1].end})
	}
	return spans
}

// IsUnfinished reports whether DuckDB's shell would wait for more of the last statement.
func (s Script) IsUnfinished() bool {
	if len(s.statements) == 0 || s.statements[len(s.statements)-1][0].kind == command {
		return false
	}
	return !Lex(s.source[s.End():]).At(0).Is(";")
}
