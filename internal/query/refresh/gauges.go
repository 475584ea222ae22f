package refresh

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// maxGaugeRows bounds the series that one view adds to Prometheus for each of its gauges.
const maxGaugeRows = 1000

// Values implements metrics.ViewSource.
func (r *Refresher) Values() (all []metrics.ViewValue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.tasks {
		t.guard.Lock()
		all = append(all, t.gauges...)
		t.guard.Unlock()
	}
	return all
}

func labelsOf(m *views.Materialization, columns []views.Column) []string {
	if key := m.KeyColumns(); len(key) > 0 {
		return key
	}

	var labels []string
	for _, column := range columns {
		if !slices.Contains(m.Gauges, column.Name) {
			labels = append(labels, column.Name)
		}
	}
	return labels
}

var (
	labelName  = regexp.MustCompile(`^_?[A-Za-z]\w*$`)
	numberType = regexp.MustCompile(`^(boolean|int|long|float|double|decimal\(.*)$`)
)

// checkGauges returns why a view's columns cannot be exported, with the cure.
func checkGauges(m *views.Materialization, columns []views.Column) error {
	if len(m.Gauges) == 0 {
		return nil
	}

	for _, name := range m.Gauges {
		isNumber := func(c views.Column) bool { return c.Name == name && numberType.MatchString(c.Type) }
		if !slices.ContainsFunc(columns, isNumber) {
			return fmt.Errorf("the gauge %q must be a column of numbers or booleans", name)
		}
	}
	for _, name := range labelsOf(m, columns) {
		if !labelName.MatchString(name) || name == "view" || name == "column" {
			return fmt.Errorf("the column %q cannot be a label of the view's gauges: give it another name with AS", name)
		}
	}
	return nil
}

// updateGauges reads the gauges from the view's table as it is now.
func (t *task) updateGauges(ctx context.Context, j *job) error {
	gauges, err := j.readGauges(ctx, j.tableSQL(t.name), engine.Views{})

	t.guard.Lock()
	defer t.guard.Unlock()
	t.gauges = gauges
	return err
}

// readGauges reads a table that has the view's columns. It returns no gauges with an error.
func (j *job) readGauges(ctx context.Context, table string, definitions engine.Views) (gauges []metrics.ViewValue, _ error) {
	m := j.view.Materialization
	if len(m.Gauges) == 0 {
		return nil, nil
	}

	labels := labelsOf(m, j.plan.layout.Columns)
	var cells []string
	for _, name := range labels {
		cells = append(cells, sqltext.Identifier(name)+"::VARCHAR")
	}
	for _, name := range m.Gauges {
		cells = append(cells, sqltext.Identifier(name)+"::DOUBLE")
	}

	seen := map[string]bool{}
	sql := fmt.Sprintf("SELECT %s FROM %s LIMIT %d", strings.Join(cells, ", "), table, maxGaugeRows+1)
	err := j.eachRow(ctx, j.query(sql, definitions), func(row [][]byte) error {
		values := make([]string, len(labels))
		for i := range values {
			values[i] = string(row[i])
		}

		series := fmt.Sprintf("%q", values)
		switch {
		case seen[series]:
			return invalid("two rows would give the view's gauges the same labels, for which NULL is empty text: give the view a key")
		case len(seen) == maxGaugeRows:
			return invalid("a view with gauges can have at most %d rows: export another view that picks some of them", maxGaugeRows)
		}
		seen[series] = true

		for i, cell := range row[len(labels):] {
			if value, err := strconv.ParseFloat(string(cell), 64); err == nil { // NULL has no series.
				gauges = append(gauges, metrics.ViewValue{
					View: j.view.Name, Column: m.Gauges[i], LabelNames: labels, LabelValues: values, Value: value,
				})
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return gauges, nil
}
