package caveats

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func TestTheValuesDecideTheTypeToDeclare(t *testing.T) {
	for values, want := range map[string][2]string{
		"2026-03-01|N/A": {notices.DatesAsText, "at:date"},
		"2026-03-01T10:00:00.5Z|2026-03-01T10:00+00:00": {notices.TimesAsText, "at:timestamp"},
		"2026-03-01 10:00:00|2026-03-01":                {notices.TimesAsText, "at:timestamp_ntz"},
		"2026-03-01 10:00:00|2026-03-01T10:00:00":       {notices.UnsortedTimes, "at:timestamp_ntz"},
		"2026-03-01T10:00:00-0500":                      {notices.UnsortedTimes, "at:timestamp"},
	} {
		var text timeText
		for value := range strings.SplitSeq(values, "|") {
			text.add([]byte(value))
		}

		c := typedcolumns.Column{Field: "at"}
		c.Name = "at"
		n := text.notice(&table{topic: "t"}, c)
		if text.other || n.Reason != want[0] || !strings.HasSuffix(n.Fix, want[1]) || strings.Contains(n.Fix, "TRY_CAST") != text.missing {
			t.Errorf("%s: %+v", values, n)
		}
	}
}

func TestATableIsSampledAgainOnceItHasDoubledShrunkOrChanged(t *testing.T) {
	sampled := basis{schema: 1, filled: 2, rows: 100}
	for now, want := range map[basis]bool{
		{1, 2, 100}: true, {1, 2, 199}: true, {1, 2, 200}: false, {1, 2, 99}: false, {2, 2, 100}: false, {1, 3, 101}: false,
	} {
		if got := sampled.holdsFor(now); got != want {
			t.Errorf("%+v: %t", now, got)
		}
	}
}
