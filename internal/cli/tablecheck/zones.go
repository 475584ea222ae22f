package tablecheck

import (
	"fmt"
	"regexp"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// localTime matches a JSON string with a date and a time of day, but no zone.
var localTime = regexp.MustCompile(`^"\d{4}-\d\d-\d\d[T ][\d:.]+"$`)

// warnOfLocalTimes warns if a record has a time without a zone in a column that is declared to have one. SQL shows such a
// time in the reader's zone, and so may count it for another day.
func (t *Table) warnOfLocalTimes(cells []datafile.Cell, in input) {
	for i := range t.columns {
		c := &t.columns[i]
		isZoned := c.Kind == datafile.Timestamp && c.Declared() && c.Source == typedcolumns.Value
		if !isZoned || !cells[i].Valid {
			continue
		}

		if value := jsonscan.Find(in.text, c.Field); localTime.Match(value) {
			t.warn("zone "+c.Field, fmt.Sprintf("line %d: column %q: %s has no zone, so it is read as UTC and moves with "+
				"the reader's zone; to keep it as written, run: %s",
				in.line, c.Field, value, notices.DeclareCommand(t.topic.Name, c.Field+":timestamp_ntz")))
		}
	}
}
