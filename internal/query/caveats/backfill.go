package caveats

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// backfillNotices reports the columns that await a rewrite of the table's files. These are the ones that are being
// replaced, and after a conversion the text columns, whose values have not been counted yet.
func (t *table) backfillNotices(s *tables.State, shown []typedcolumns.Column) (list []notices.Notice) {
	settled := s.SettledColumns()
	untyped := s.UntypedUntil()
	converting := s.Auto() && slices.ContainsFunc(t.files, func(f file) bool {
		return f.runs == nil && f.NeedsBackfill(settled, untyped)
	})

	for _, c := range t.columns {
		replaces := func(o typedcolumns.Column) bool { return o.IsPending() && o.Source == c.Source && o.Field == c.Field }
		ownName, isHidden := strings.CutSuffix(strings.TrimRight(c.Name, "_"), notices.IncompleteSuffix)
		var problem string
		switch {
		case isHidden && !strings.Contains(c.WantedName(), notices.IncompleteSuffix):
			problem = "lacks values until it is backfilled, so the live table has it as " + c.Name
			c.Name = ownName
		case slices.ContainsFunc(shown, replaces):
			problem = "is being replaced, and may lack values or have an unsuitable type"
		case converting && c.Auto() && c.Kind == datafile.String:
			problem = "is being converted, so any times and numbers in it still compare as text"
		default:
			continue
		}

		list = append(list, notices.Notice{
			Reason: "backfill", Column: c.Name, Warning: true, Message: fmt.Sprintf("the column %s %s", c.Name, problem),
			Fix: fmt.Sprintf("wait until 'korvet tables describe %s' shows no files to backfill", t.topic),
		})
	}
	return list
}
