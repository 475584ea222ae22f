package docsite

import (
	"encoding/json"
	"fmt"
)

// indexedPassage is the type Passage of static/search.js.
type indexedPassage struct {
	URL      string `json:"url"`
	Page     string `json:"page"`
	Name     string `json:"name"`
	Heading  string `json:"heading"`
	Text     string `json:"text"`
	Row      bool   `json:"row,omitempty"`
	Internal bool   `json:"internal,omitempty"`
}

// searchIndex returns all of the manual's text for static/search.js. It is a script rather than JSON, because a page
// that was opened as a file may load scripts, but cannot fetch anything.
func (s *site) searchIndex() ([]byte, error) {
	var index []indexedPassage
	for _, p := range s.manual.Passages() {
		url := s.address(p.Page)
		if p.Anchor != "" {
			url += "#" + p.Anchor
		}
		index = append(index, indexedPassage{
			URL: url, Page: p.Page.Title, Name: p.Page.Name, Heading: p.Heading, Text: p.Text,
			Row: p.IsRow, Internal: p.Page.IsInternal(),
		})
	}

	encoded, err := json.Marshal(index)
	if err != nil {
		return nil, fmt.Errorf("encode the search index: %w", err)
	}
	return fmt.Appendf(nil, "document.dispatchEvent(new CustomEvent(\"passages\", { detail: %s }));\n", encoded), nil
}
