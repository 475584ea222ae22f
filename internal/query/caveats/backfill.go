package caveats

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
)

// conversionNotices reports the text columns of a table that has just become an auto table. Their values have not been
// counted yet, so they may still get other types.
func (t *table) conversionNotices(s *tables.State) (list []notices.Notice) {
	convertedAt := s.UntypedUntil().All
	awaitsRewrite := func(f file) bool { return f.runs == nil && f.Sequence <= convertedAt }
	if !s.Auto() || !slices.ContainsFunc(t.files, awaitsRewrite) {
		return nil
	}

	for _, c := range t.columns {
		if c.Auto() && c.Kind == datafile.String {
			list = append(list, notices.Notice{
				Reason: "backfill", Column: c.Name, Warning: true,
				Message: fmt.Sprintf("the column %s is being converted, so any times and numbers in it still compare as text", c.Name),
				Fix:     fmt.Sprintf("wait until 'korvet tables describe %s' shows no files to backfill", t.topic),
			})
		}
	}
	return list
}
