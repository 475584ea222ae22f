package docsite

import (
	"encoding/json"
	"fmt"

	"github.com/korvet-io/korvet/internal/manual"
)

// searchData and indexedPassage are the types Data and Passage of static/search_rank.js.
type searchData struct {
	Ranking  manual.Ranking   `json:"ranking"`
	Passages []indexedPassage `json:"passages"`
}

type indexedPassage struct {
	URL    string            `json:"url"`
	Title  string            `json:"title"` // of its page
	Name   string            `json:"name"`
	Fields map[string]string `json:"fields"`
	Weight float64           `json:"weight"`
}

// searchIndex returns all of the manual's text for static/search.js. It is a script rather than JSON, because a page
// that was opened as a file may load scripts, but cannot fetch anything.
func (s *site) searchIndex() ([]byte, error) {
	data := searchData{Ranking: manual.DefaultRanking()}
	for _, p := range s.manual.Passages() {
		url := s.address(p.Page)
		if p.Anchor != "" {
			url += "#" + p.Anchor
		}
		data.Passages = append(data.Passages, indexedPassage{url, p.Page.Title, p.Page.Name, p.Fields(), p.Weight()})
	}

	encoded, err := json.Marshal(data)
	if err != nil {
		return nil, fmt.Errorf("encode the search index: %w", err)
	}
	return fmt.Appendf(nil, "document.dispatchEvent(new CustomEvent(\"passages\", { detail: %s }));\n", encoded), nil
}
