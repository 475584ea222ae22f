package hints

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
)

// aboutValues returns the warnings in the table's metadata that the statements touch.
func (w *Tables) aboutValues(t *loadedTable) (warnings []string) {
	var list []notices.Notice
	_ = json.Unmarshal([]byte(t.properties[notices.Property]), &list) // Most tables lack the property.

	for _, n := range list {
		applies := n.Refuses == "" && (!t.complete || t.touches(n)) // Package flaws has the others.
		if applies && w.claim(warningKey{t.topic, n.Column, n.Reason}) {
			warnings = append(warnings, t.warning(n.Message, n.Fix))
		}
	}
	return warnings
}

func (t *loadedTable) warning(problem, cure string) string {
	return fmt.Sprintf("in the table of %s, %s: %s", t.topic, problem, cure)
}

// touches reports whether a notice can affect the statements' results.
func (t *loadedTable) touches(n notices.Notice) bool {
	readsColumn := n.Column == "" || t.script.NamesColumn(n.Column) || t.script.ReadsAllColumns()
	return t.script.Mentions(t.name) && readsColumn
}

// isOneOf reports whether a list that is separated by spaces has a word.
func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }
