package manual

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// Hit is a passage that a search has found.
type Hit struct {
	Passage
	Terms []string // those of the passage that match
	score float64
}

// Search returns the passages that have any word of a query, in any of its forms, with the best first. A word that the
// manual lacks finds those that begin with it.
//
// The score is that of MiniSearch, which the browser uses: the sum of BM25+ over all terms and fields, times the number
// of the query's terms that match. docs/adr/manual.md says why no Go library computes it.
func (m *Manual) Search(query string) []Hit {
	ranking := DefaultRanking()
	stems := Stems{}
	passages := m.Passages()
	fields := indexFields(passages, stems)

	hits := make([]Hit, len(passages))
	matched := make([]int, len(passages)) // how many of the query's terms each passage has
	for _, wanted := range stems.queryTerms(query, &ranking) {
		found := map[int]bool{}
		for _, term := range termsFor(wanted, fields) {
			for _, f := range fields {
				for i := range f.counts[term] {
					found[i] = true
					hits[i].Terms = append(hits[i].Terms, term)
					hits[i].score += ranking.Boosts[f.name] * ranking.BM25.score(f, term, i)
				}
			}
		}
		for i := range found {
			matched[i]++
		}
	}

	names := namesIn(query)
	for i, passage := range passages {
		hits[i].Passage = passage
		hits[i].score *= passage.Weight() * float64(matched[i])
		if isAskedFor(passage.Heading, names) {
			hits[i].score *= ranking.ExactHeading
		}
	}
	hits = slices.DeleteFunc(hits, func(h Hit) bool { return len(h.Terms) == 0 })
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.score, a.score) })
	return hits
}

// field is the index of one of Passage.Fields. It knows passages by their positions.
type field struct {
	name    string
	counts  map[string]map[int]int // how often each term is in each passage
	lengths []int                  // the number of different terms in each passage
	total   int                    // of lengths
}

func indexFields(passages []Passage, stems Stems) (fields []*field) {
	for _, name := range slices.Sorted(maps.Keys(DefaultRanking().Boosts)) {
		f := &field{name: name, counts: map[string]map[int]int{}, lengths: make([]int, len(passages))}
		for i, passage := range passages {
			for _, term := range stems.Terms(passage.Fields()[name]) {
				f.add(term, i)
			}
		}
		fields = append(fields, f)
	}
	return fields
}

func (f *field) add(term string, passage int) {
	if f.counts[term] == nil {
		f.counts[term] = map[int]int{}
	}
	if f.counts[term][passage] == 0 {
		f.lengths[passage]++
		f.total++
	}
	f.counts[term][passage]++
}

// termsFor returns a term if the manual has it, and otherwise the terms that begin with it.
func termsFor(wanted string, fields []*field) (terms []string) {
	if slices.ContainsFunc(fields, func(f *field) bool { return f.counts[wanted] != nil }) {
		return []string{wanted}
	}

	for _, f := range fields {
		for term := range f.counts {
			if strings.HasPrefix(term, wanted) {
				terms = append(terms, term)
			}
		}
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}

func (p BM25) score(f *field, term string, passage int) float64 {
	all := float64(len(f.lengths))
	matching := float64(len(f.counts[term]))
	rarity := math.Log(1 + (all-matching+0.5)/(matching+0.5))

	count := float64(f.counts[term][passage])
	relativeLength := float64(f.lengths[passage]) * all / float64(f.total)
	return rarity * (p.D + count*(p.K+1)/(count+p.K*(1-p.B+p.B*relativeLength)))
}
