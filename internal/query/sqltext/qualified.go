package sqltext

import (
	"slices"
	"strings"
)

// QualifiedName is a place where a text names a table with its schema, as in korvet_live.trips or k.korvet_live.trips.
type QualifiedName struct {
	Name                  string // in lower case
	Start, NameStart, End int    // in bytes
	HasAlias              bool   // AS follows
}

// QualifiedNames finds the tables of one schema that a text names in that way.
func QualifiedNames(text, catalog, schema string) (found []QualifiedName) {
	all := Lex(text)
	for i, l := range all {
		name := all.At(i + 2)
		if !strings.EqualFold(l.Name(), schema) || !all.At(i+1).Is(".") || name.Name() == "" {
			continue
		}

		start := l.Start
		if all.At(i - 1).Is(".") {
			if !strings.EqualFold(all.At(i-2).Name(), catalog) {
				continue
			}
			start = all[i-2].Start
		}
		found = append(found, QualifiedName{
			Name: strings.ToLower(name.Name()), Start: start, NameStart: name.Start, End: name.End, HasAlias: all.At(i + 3).Is("as"),
		})
	}
	return found
}

// MayDefineCommonTable reports whether a WITH clause of the script may define a name. It errs towards true.
func (s Script) MayDefineCommonTable(name string) bool {
	return s.contains(func(tokens statement, i int) bool {
		return tokens[i].text == name && tokens.at(i-1).is("with recursive ,") && tokens.at(i+1).is("as ( using")
	})
}

// MentionsAny reports whether a word, a name in quotes or a string is one that a function accepts. It gets them in lower case.
func (s Script) MentionsAny(accepts func(name string) bool) bool {
	return s.contains(func(tokens statement, i int) bool { return accepts(tokens[i].text) })
}

// End returns the place in bytes where the last statement ends, without its semicolon and the comments after it.
func (s Script) End() int {
	for _, tokens := range slices.Backward(s.statements) {
		return tokens[len(tokens)-1].end
	}
	return 0
}
