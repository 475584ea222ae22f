package sqltext

import "strings"

// WithoutLiterals returns a text with ? in place of each string and number, and without comments. Any of those may quote
// a record or a secret. White space becomes one space.
func WithoutLiterals(source string) string {
	var out strings.Builder
	end := 0
	for _, l := range Lex(source) {
		if l.Start > end && out.Len() > 0 {
			out.WriteByte(' ')
		}
		end = l.End

		switch l.Class {
		case String, Number, Unclosed:
			out.WriteByte('?')
		default:
			out.WriteString(l.Text)
		}
	}
	return out.String()
}
