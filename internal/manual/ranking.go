package manual

import (
	"path"
	"strings"
)

// Ranking has the parameters of a search. The browser gets them with the passages, so that it ranks as Search does.
type Ranking struct {
	// Boosts weighs a match in each of a passage's Fields.
	Boosts map[string]float64 `json:"boosts"`
	// StopWords say nothing about the subject of a question.
	StopWords []string `json:"stopWords"`
	// Related has the manual's word for a subject, by the words that a newcomer may use. A query gets it as a further word.
	Related map[string]string `json:"related"`
	// ExactHeading multiplies the score of a passage whose heading is in the query as a name, or is the whole query.
	ExactHeading float64 `json:"exactHeading"`
	BM25         BM25    `json:"bm25"`
}

// BM25 has the parameters of the formula BM25+.
type BM25 struct {
	K float64 `json:"k"` // the larger, the more a term's repetitions count
	B float64 `json:"b"` // from 0 to 1: how much less a match counts in a long field
	D float64 `json:"d"` // what any match counts
}

// DefaultRanking returns the parameters of Search.
func DefaultRanking() Ranking {
	return Ranking{
		Boosts: map[string]float64{"heading": 1.5, "page": 1, "text": 1},
		StopWords: strings.Fields(`a about an and are as at be by can could do does for from get how i if in into is it me my of
			on or our s should so t that the their there this to want was we what when where which who why will with would you your`),
		Related: map[string]string{
			"keep": "retention", "ttl": "retention",
			"availability": "replicated", "ha": "replicated", "gdpr": "erasing", "encryption": "tls", "ssl": "tls",
			"docker": "containers", "k8s": "kubernetes", "cdc": "debezium",
		},
		ExactHeading: 2,
		BM25:         BM25{K: 1.2, B: 0.5, D: 0.5},
	}
}

// Fields returns the texts in which a search looks. The page gives a section such as "Limits" its subject.
func (p Passage) Fields() map[string]string {
	return map[string]string{"heading": p.Heading, "page": p.Page.Title + " " + path.Base(p.Page.Name), "text": p.Text}
}

// Weight multiplies a passage's score. Most questions are answered by a guide, and few by a page for korvet's developers.
// A table's row would otherwise win by being short, and the top of a page introduces its subject.
func (p Passage) Weight() float64 {
	weight := 1.0
	switch {
	case p.Page.IsInternal():
		weight *= 0.4
	case strings.HasPrefix(p.Page.Name, "guides/"):
		weight *= 1.3
	}

	switch {
	case p.IsRow:
		weight *= 0.7
	case p.Anchor == "":
		weight *= 1.2
	}
	return weight
}
