package manual

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kljensen/snowball/english"
)

const nameJoiners = "._-"

var namePattern = regexp.MustCompile(`[a-z0-9]+(?:[._-][a-z0-9]+)*`)

// namesIn returns the names of a text in lower case. A name is a word, or several that are joined as in korvet.redis.uri.
func namesIn(text string) []string { return namePattern.FindAllString(strings.ToLower(text), -1) }

// Stems finds the terms of texts. It remembers the stem of each word, since a few thousand make up the whole manual.
type Stems map[string]string

// Terms returns the stem of each word of a text, and each name of several words as a whole too.
func (s Stems) Terms(text string) (terms []string) {
	for _, name := range namesIn(text) {
		if strings.ContainsAny(name, nameJoiners) {
			terms = append(terms, name)
		}
		for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return strings.ContainsRune(nameJoiners, r) }) {
			terms = append(terms, s.of(word))
		}
	}
	return terms
}

func (s Stems) of(word string) string {
	stem, ok := s[word]
	if !ok {
		stem = english.Stem(word, true)
		s[word] = stem
	}
	return stem
}

// queryTerms returns the different terms of a query and of its related words. Stop words count only if it has no others.
func (s Stems) queryTerms(query string, ranking *Ranking) []string {
	names := namesIn(query)
	telling := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(ranking.StopWords, name) })
	if len(telling) > 0 {
		names = telling
	}

	var terms []string
	for _, name := range names {
		terms = append(terms, s.Terms(name+" "+ranking.Related[name])...)
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}

// isAskedFor reports whether a heading is the whole query, or a name of several words in it.
func isAskedFor(heading string, query []string) bool {
	names := namesIn(heading)
	isJoinedName := len(names) == 1 && strings.ContainsAny(names[0], nameJoiners)
	return slices.Equal(names, query) || (isJoinedName && slices.Contains(query, names[0]))
}
