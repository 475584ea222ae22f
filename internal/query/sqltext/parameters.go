package sqltext

import "strconv"

// Placeholder is the place of a parameter in a query.
type Placeholder struct {
	// Name is a number from 1 for ? and $1, and otherwise the name after the dollar sign, in lower case.
	Name       string
	Start, End int // in bytes
}

// Placeholders returns the placeholders in the order of the text. As in DuckDB, ? takes the number after the highest
// one before it.
func (s Script) Placeholders() (found []Placeholder) {
	highest := 0
	for _, tokens := range s.statements {
		for i, t := range tokens {
			if !t.is("? $") {
				continue
			}

			name := tokens.at(i + 1)
			isAttached := name.kind == word && name.start == t.end
			number, err := strconv.Atoi(name.text)
			switch {
			case isAttached && err == nil:
				highest = max(highest, number)
				found = append(found, Placeholder{strconv.Itoa(number), t.start, name.end})
			case t.is("?"):
				highest++
				found = append(found, Placeholder{strconv.Itoa(highest), t.start, t.end})
			case isAttached:
				found = append(found, Placeholder{name.text, t.start, name.end})
			}
		}
	}
	return found
}

// ExplainPrefix returns the length in bytes of the text up to a leading EXPLAIN or EXPLAIN ANALYZE, or 0.
func (s Script) ExplainPrefix() (length int, analyzes bool) {
	if len(s.statements) == 0 || !s.statements[0][0].is("explain") {
		return 0, false
	}

	tokens := s.statements[0]
	if tokens.at(1).is("analyze analyse") {
		return tokens[1].end, true
	}
	return tokens[0].end, false
}
