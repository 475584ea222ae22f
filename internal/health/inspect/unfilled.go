package inspect

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Unfilled counts the records of a table that got no typed columns for one reason.
type Unfilled struct {
	Reason  string `json:"reason"`
	Records int64  `json:"records"` // in data files, including deleted rows
	Message string `json:"message"` // has the count
	Fix     string `json:"fix"`
}

// Unfilled says how many records got no typed columns, and why.
func (t *Table) Unfilled() []Unfilled {
	list := []Unfilled{}
	if t.files == nil {
		return list
	}
	var counts [typedcolumns.Reasons]int64
	for _, files := range t.files.Data {
		for i := range files {
			for reason, n := range files[i].Unfilled() {
				counts[reason] += n
			}
		}
	}
	for r, n := range counts {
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
		list = append(list, Unfilled{Reason: reason, Records: n, Message: message, Fix: fix})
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
