package groups

import (
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

// Plan is a list of offsets to reset to, exchanged as CSV in the format of kafka-consumer-groups.
type Plan struct {
	Name string // of its file, for messages
	Rows []PlanRow
}

// PlanRow is one partition of a plan.
type PlanRow struct {
	Line      int
	Group     string // empty: any group
	Topic     string
	Partition int32
	Offset    int64
}

// formula matches cells that a spreadsheet would evaluate. It also matches them behind apostrophes, which makes
// quoting reversible.
var formula = regexp.MustCompile(`^'*(?:\s*[=+\-@]|[\t\r])`)

func quoteFormula(cell string) string {
	if formula.MatchString(cell) {
		return "'" + cell
	}
	return cell
}

func unquoteFormula(cell string) string {
	if formula.MatchString(cell) {
		return strings.TrimPrefix(cell, "'")
	}
	return cell
}

// WritePlan writes offsets as CSV. Names that a spreadsheet would evaluate get a leading apostrophe, which ReadPlan
// removes.
func WritePlan(out io.Writer, offsets []NewOffset, withGroup bool) error {
	rows := make([][]string, len(offsets))
	for i, o := range offsets {
		rows[i] = []string{quoteFormula(o.Group), quoteFormula(o.Topic), fmt.Sprint(o.Partition), fmt.Sprint(o.Offset)}
		if !withGroup {
			rows[i] = rows[i][1:]
		}
	}
	return csv.NewWriter(out).WriteAll(rows)
}

// Match assigns the rows to the groups being reset, and returns a warning about the rows that will have no effect.
// A group's name may end in a space, so padding is dropped only when the padded name is not among the groups.
func (p Plan) Match(names []string) (warnings []string) {
	selected := map[string]bool{"": true}
	for _, name := range names {
		selected[name] = true
	}
	skipped := map[string]bool{}
	seen := map[PlanRow]*PlanRow{}
	for i := range p.Rows {
		row := &p.Rows[i]
		if trimmed := units.Trim(row.Group); !selected[row.Group] && trimmed != "" {
			row.Group = trimmed
		}
		key := PlanRow{Group: row.Group, Topic: row.Topic, Partition: row.Partition}
		switch earlier := seen[key]; {
		case skipped[row.Group]:
		case !selected[row.Group]:
			skipped[row.Group] = true
			warnings = append(warnings, fmt.Sprintf("%s, line %d: group %q is not being reset, so its rows are skipped",
				p.Name, row.Line, row.Group))
		case earlier != nil && earlier.Offset != row.Offset:
			warnings = append(warnings, fmt.Sprintf("%s, lines %d and %d: two offsets for %s-%d; "+
				"the higher one is used", p.Name, earlier.Line, row.Line, row.Topic, row.Partition))
		}
		seen[key] = row
	}
	return warnings
}
