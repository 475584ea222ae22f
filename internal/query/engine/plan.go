package engine

import (
	"encoding/json"
	"strings"

	"github.com/korvet-io/korvet/internal/query/result"
)

// fetchPlan returns the result of EXPLAIN as DuckDB's own clients do: one row with a drawing of the plan.
func (x *execution) fetchPlan() (*result.Table, error) {
	plan, err := x.drawPlan()
	if err != nil {
		return nil, err
	}

	key := "physical_plan"
	if x.statement.explain != "EXPLAIN" {
		key = "analyzed_plan"
	}
	row, err := json.Marshal([]string{key, plan})
	columns := []result.Column{{Name: "explain_key", Type: "VARCHAR"}, {Name: "explain_value", Type: "VARCHAR"}}
	return &result.Table{Columns: columns, Rows: []json.RawMessage{row}}, err
}

func (x *execution) drawPlan() (string, error) {
	statement := x.statement.explain + " FROM " + x.statement.source() + ";"
	printed := &planBuffer{room: int(x.settings.MaxBytes) + len(statement)}
	if err := x.session.copyOutput(statement, printed); err != nil {
		return "", err
	}

	var plan strings.Builder
	for line := range strings.Lines(printed.text.String()) {
		if !strings.HasPrefix(line, x.statement.explain) { // ANALYZE repeats the statement, with the query in hex.
			plan.WriteString(line)
		}
	}
	return strings.Trim(plan.String(), "\n"), nil
}

// planBuffer is an io.Writer with a limit.
type planBuffer struct {
	text strings.Builder
	room int
}

func (b *planBuffer) Write(p []byte) (int, error) {
	if b.text.Len()+len(p) > b.room {
		return 0, failure(Invalid, "the query's plan is larger than korvet.sql.max-bytes")
	}
	return b.text.Write(p)
}
