package inspect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Hint points out a column that the obvious query would miss or misread.
type Hint struct {
	Message string `json:"message"`
	Fix     string `json:"fix"`
}

const declaredColumns = "remote.storage.iceberg.columns"

// These match a file's bounds, which may be truncated after the hour.
var (
	timestampText = regexp.MustCompile(`^\d{4}-\d\d-\d\d[T ]\d\d:`)
	dateText      = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
)

// Hints names the columns that were renamed because their field's name is taken, and those whose
// text looks like times or like Connect's envelope.
func (t *Table) Hints() []Hint {
	hints := []Hint{}
	if t.files == nil {
		return hints
	}
	columns := t.found.State.Columns(typedcolumns.Limits{}).Columns()
	if holdsEnvelopes(columns) {
		hints = append(hints, Hint{
			Message: "the values look like Kafka Connect's envelope, so their fields are JSON text in the column payload",
			Fix:     "run 'korvet topics alter' with --table schema, or with --table debezium for change events",
		})
	}

	if t.ignoresDeleteMarkers(columns) {
		hints = append(hints, Hint{
			Message: "the values look like Debezium's flattened events, but rows that are marked as deleted stay in the table",
			Fix:     "run 'korvet topics alter' with --table debezium-flat to remove them",
		})
	}

	var times, declarations []string
	for _, c := range columns {
		if c.Role != typedcolumns.Primary {
			continue
		}
		if t.hasLostItsName(c) {
			hints = append(hints, t.renamedHint(c))
		}
		if typeName := t.timeType(c); typeName != "" {
			times = append(times, c.Name)
			declarations = append(declarations, c.Field+":"+typeName)
		}
	}
	if len(times) == 0 {
		return hints
	}
	list := strings.Join(declarations, ",")
	fix := fmt.Sprintf("set %s=%s on the topic", declaredColumns, list)
	if slices.ContainsFunc(columns, typedcolumns.Column.Declared) {
		fix = fmt.Sprintf("add %s to the topic's %s", list, declaredColumns)
	}
	// The bounds are too short to tell a time from a log line that begins with one.
	fix += "; leave out a field that holds more than a time, because its column would become null"

	message := fmt.Sprintf("the values in %s look like times, but are compared as text", strings.Join(times, ", "))
	return append(hints, Hint{Message: message, Fix: fix})
}

// holdsEnvelopes reports whether plain JSON has had no other fields than schema and payload.
func holdsEnvelopes(columns []typedcolumns.Column) bool {
	other := func(c typedcolumns.Column) bool {
		return c.FromSchema() || !c.Unbounded || !slices.Contains([]string{"schema", "payload"}, c.Field)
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

// timeType returns the type to declare for a text column whose bounds are times in a sample of files, or "".
func (t *Table) timeType(c typedcolumns.Column) string {
	declarable := c.Field != "" && !strings.Contains(c.Field, ",") && !c.FromSchema()
	if c.Kind != datafile.String || c.Declared() || c.Auto() || !declarable {
		return ""
	}
	typeName := ""
	for f := range t.files.Sample() {
		for _, bound := range f.Bounds(c.ID) {
			switch {
			case timestampText.Match(bound):
				typeName = "timestamp"
			case !dateText.Match(bound):
				return ""
			case typeName == "":
				typeName = "date"
			}
		}
	}
	return typeName
}
