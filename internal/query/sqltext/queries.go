package sqltext

import (
	"slices"
	"strings"
)

// Statements returns the text of each statement and shell command.
func (s Script) Statements() (texts []string) {
	for _, tokens := range s.statements {
		texts = append(texts, s.source[tokens[0].start:tokens[len(tokens)-1].end])
	}
	return texts
}

// WrapQueries returns the script with text before and after each statement that can be a subquery.
func (s Script) WrapQueries(before, after string) string {
	var out strings.Builder
	copied := 0
	for _, tokens := range s.statements {
		if !tokens.isQuery() {
			continue
		}
		start, end := tokens[0].start, tokens[len(tokens)-1].end
		out.WriteString(s.source[copied:start] + before + s.source[start:end] + after)
		copied = end
	}
	return out.String() + s.source[copied:]
}

// PrintsOnlyQueries reports whether the statements that WrapQueries leaves alone are known to print nothing.
func (s Script) PrintsOnlyQueries() bool {
	for _, tokens := range s.statements {
		quiet := tokens[0].is("set reset use install load attach create drop")
		namesSecret := slices.ContainsFunc(tokens, func(t token) bool { return t.is("secret") }) // CREATE SECRET prints a row.
		if !tokens.isQuery() && (!quiet || namesSecret) {
			return false
		}
	}
	return true
}

// IsOneQuery reports whether the script is a single statement that only reads.
func (s Script) IsOneQuery() bool {
	return len(s.statements) == 1 && (s.statements[0].isQuery() || s.statements[0][0].is("describe summarize"))
}

func (s statement) isQuery() bool {
	depth := 0
	for i, t := range s {
		switch {
		case t.is("("):
			depth++
		case t.is(")"):
			depth--
		}

		writes := s[0].is("with") && t.is("insert update delete merge") && s.at(i-1).is("( )")
		if writes || depth < 0 || t.kind == unclosed {
			return false
		}
	}
	return depth == 0 && s[0].is("select from with values table pivot unpivot (")
}
