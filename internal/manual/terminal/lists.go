package terminal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/manual"
)

// Contents lists the pages with their names. The children of an entry are only counted, because its page lists them.
func Contents(m *manual.Manual) string {
	nameWidth := 0
	for _, part := range m.Parts {
		for _, group := range part.Groups {
			for _, entry := range group.Entries {
				nameWidth = max(nameWidth, columns(entry.Page.Name))
			}
		}
	}

	lines := heading(m.Home.Title, 1, columns(m.Home.Title))
	for _, part := range m.Parts {
		for _, group := range part.Groups {
			lines = append(lines, "", strings.TrimSuffix(part.Title+": "+group.Title, ": "))
			for _, entry := range group.Entries {
				lines = append(lines, fmt.Sprintf("  %-*s  %s", nameWidth, entry.Page.Name, label(entry)))
			}
		}
	}
	return join(lines)
}

func label(entry manual.Entry) string {
	if len(entry.Children) < 2 {
		return entry.Label
	}
	return fmt.Sprintf("%s (%d pages)", entry.Label, len(entry.Children))
}

// Results lists the passages that a query has found, each with its command and an excerpt.
func Results(hits []manual.Hit, width int) string {
	var lines []string
	for _, passage := range hits {
		title := passage.Page.Title
		if passage.Anchor != "" {
			title += ": " + passage.Heading
		}

		if len(lines) > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, passage.Page.Command(passage.Anchor))
		lines = append(lines, indent(wrap(title, width-4), "    ", "    ")...)
		lines = append(lines, indent(wrap(excerpt(passage.Text, passage.Terms), width-4), "    ", "    ")...)
	}
	return join(lines)
}

// excerpt returns the words around the first one that has one of the terms, or else the beginning of the text.
func excerpt(text string, terms []string) string {
	const before, length = 6, 24

	stems := manual.Stems{}
	words := strings.Fields(text)
	match := slices.IndexFunc(words, func(word string) bool {
		return slices.ContainsFunc(stems.Terms(word), func(term string) bool { return slices.Contains(terms, term) })
	})
	start := max(0, match-before)
	end := min(len(words), start+length)

	shown := strings.Join(words[start:end], " ")
	if start > 0 {
		shown = "... " + shown
	}
	if end < len(words) {
		shown += " ..."
	}
	return shown
}
