package inspect

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
)

// Unfilled counts the records of a table that got no typed columns for one reason.
type Unfilled struct {
	Reason  string `json:"reason"`
	Records int64  `json:"records"` // in data files, including deleted rows
	Message string `json:"message"` // has the count
	Fix     string `json:"fix"`
	// Choices is empty once the topic accepts such records. Until then, queries cannot compute with the typed columns.
	Choices []notices.Choice `json:"choices,omitempty"`
}

// Cure is Fix followed by the choices.
func (u Unfilled) Cure() string { return notices.Notice{Fix: u.Fix, Choices: u.Choices}.Cure() }

// Unfilled says how many records got no typed columns, and why. topic is nil if it is not known.
func (t *Table) Unfilled(topic *metadata.Topic) []Unfilled {
	list := []Unfilled{}
	if t.files == nil {
		return list
	}

	facts := t.explain(topic)
	for r, n := range facts.Unfilled {
		if n == 0 {
			continue
		}
		reason, cause, fix := notices.ExplainUnfilled(typedcolumns.Reason(r))
		records := "records have"
		if n == 1 {
			records = "record has"
		}
		lacking := "no columns"
		if strings.HasPrefix(reason, "key_") {
			lacking = "no decoded_key"
		}
		if strings.HasSuffix(reason, "unknown_schema") {
			cause += " (missing ids: " + t.missingIDs() + ")"
		}
		message := fmt.Sprintf("%d %s %s: %s", n, records, lacking, cause)
		choices := facts.UnfilledNotice(typedcolumns.Reason(r)).Choices
		list = append(list, Unfilled{Reason: reason, Records: n, Message: message, Fix: fix, Choices: choices})
	}
	return list
}

func (t *Table) missingIDs() string {
	const shown = 5
	var names []string
	for _, id := range t.files.MissingSchemas() {
		if len(names) == shown {
			return strings.Join(names, ", ") + " and more"
		}
		names = append(names, id.String())
	}
	return strings.Join(names, ", ")
}
