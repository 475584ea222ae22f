package inspect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Hint points out a column that the obvious query would miss or misread.
type Hint struct {
	Message string `json:"message"`
	Fix     string `json:"fix"`
}

// Hints names the columns that were renamed because their field's name is taken, and values that look like
// Connect's envelope or Debezium's flattened events.
func (t *Table) Hints() []Hint {
	hints := []Hint{}
	if t.files == nil {
		return hints
	}
	columns := t.found.State.Columns(typedcolumns.Limits{}).Columns()
	if holdsEnvelopes(columns) {
		hints = append(hints, Hint{
			Message: "the values look like Kafka Connect's envelope, so their fields are within the column payload",
			Fix:     "run 'korvet topics alter' with --table auto, or with --table debezium for change events",
		})
	}

	if t.ignoresDeleteMarkers(columns) {
		hints = append(hints, Hint{
			Message: "the values look like Debezium's flattened events, but rows that are marked as deleted stay in the table",
			Fix:     "run 'korvet topics alter' with --table debezium-flat to remove them",
		})
	}

	for _, c := range columns {
		if c.Role == typedcolumns.Primary && t.hasLostItsName(c) {
			hints = append(hints, t.renamedHint(c))
		}
	}
	return hints
}

// holdsEnvelopes reports whether plain JSON has had no other fields than schema and payload.
func holdsEnvelopes(columns []typedcolumns.Column) bool {
	other := func(c typedcolumns.Column) bool {
		return c.FromSchema() || !slices.Contains([]string{"schema", "payload"}, c.Field)
	}
	return len(columns) == 2 && !slices.ContainsFunc(columns, other)
}

// ignoresDeleteMarkers reports whether a compacted table treats Debezium's marker like any other field.
func (t *Table) ignoresDeleteMarkers(columns []typedcolumns.Column) bool {
	isMarker := func(c typedcolumns.Column) bool { return c.Source == typedcolumns.Value && c.Field == "__deleted" }
	state := t.found.State
	return state.Compacted() && !state.Decoding.Flattening.On && slices.ContainsFunc(columns, isMarker)
}

// hasLostItsName reports whether a query for the column's field would read another column.
func (t *Table) hasLostItsName(c typedcolumns.Column) bool {
	if c.Field == "" || strings.EqualFold(c.Field, c.Name) {
		return false
	}
	if typedcolumns.Shadowed(c.Field, t.Names().Prefix) {
		return true
	}

	_, taken := t.found.State.Schema().FindFieldByNameCaseInsensitive(c.Field)
	return taken && !strings.Contains(c.Field, ".") // with a dot, that is the same value within its struct
}

func (t *Table) renamedHint(c typedcolumns.Column) Hint {
	hint := Hint{
		Message: fmt.Sprintf("the field %q is in the column %s, because another column has its name", c.Field, c.Name),
		Fix:     "write " + c.Name + " in queries",
	}
	if typedcolumns.Shadowed(c.Field, t.Names().Prefix) {
		hint.Fix = typedcolumns.ShadowedCures(t.Topic, []string{c.Name})
	}
	return hint
}
