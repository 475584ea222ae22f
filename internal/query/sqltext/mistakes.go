package sqltext

import (
	"regexp"
	"slices"
)

const (
	// reservedWords are the keywords that DuckDB refuses as names, without those that can begin an expression.
	reservedWords = "analyse analyze anti array as asc asof asymmetric at authorization binary both by cast check collate " +
		"collation column concurrently constraint create cross default deferrable desc describe do else end except fetch " +
		"for foreign freeze from full glob group having ilike in initially inner intersect into is isnull join lambda " +
		"lateral leading left like limit natural notnull offset on only order outer overlaps pivot placing positional " +
		"primary qualify references returning right semi show similar summarize symmetric table tablesample then to " +
		"trailing union unique unpack unpivot using variadic verbose when where window with"

	beforeName = "select distinct from join where by on having qualify and or when then else , ( = < > + - / % |"
	afterName  = "from where group order limit as asc desc and or is in between like then else end , ) = < > ! + - * / % | ::"
)

var (
	topicName = regexp.MustCompile(`^\w+([.-]\w+)*`)
	notPlain  = regexp.MustCompile(`^\d|[.-]`)
)

// KeywordsAsNames lists the keywords that stand where a name is expected. It is a guess, for a script that has failed.
func (s Script) KeywordsAsNames() []string {
	return s.collect(func(tokens statement, i int) string {
		t, after := tokens[i], tokens.at(i+1)
		ends := after.kind == none || after.is(afterName)
		if ends && tokens.at(i-1).is(beforeName) && t.is(reservedWords) {
			return t.text
		}
		return ""
	})
}

// UnquotedTopics lists the names of tables that have a dot or hyphen, or start with a digit, and lack quotes.
func (s Script) UnquotedTopics() []string {
	return s.collect(func(tokens statement, i int) string {
		if !tokens.at(i - 1).is("from join describe summarize table") {
			return ""
		}

		name := topicName.FindString(s.source[tokens[i].start:])
		if !notPlain.MatchString(name) {
			return ""
		}
		return name
	})
}

// collect returns the distinct names that find returns for the tokens, sorted and without "".
func (s Script) collect(find func(tokens statement, i int) string) (names []string) {
	for _, tokens := range s.statements {
		for i := range tokens {
			if name := find(tokens, i); name != "" {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
