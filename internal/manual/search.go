package manual

import (
	"slices"
	"strings"
)

// Search returns the passages that contain every word of a query, in any case. Pages for users come first, and within
// each kind of page the passages that have the words in their heading. The browser has a finer ranking of its own,
// because a static site has no server to ask.
func (m *Manual) Search(query string) []Passage {
	words := strings.Fields(strings.ToLower(query))
	hasWords := func(text string) bool {
		text = strings.ToLower(text)
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	}

	var ranks [4][]Passage
	for _, passage := range m.Passages() {
		if !hasWords(passage.Heading + " " + passage.Text) {
			continue
		}

		rank := 0
		if !hasWords(passage.Heading) {
			rank++
		}
		if passage.Page.IsInternal() {
			rank += 2
		}
		ranks[rank] = append(ranks[rank], passage)
	}
	return slices.Concat(ranks[:]...)
}
