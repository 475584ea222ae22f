package output

import (
	"fmt"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/escape"
)

func Count(n int, noun string) string { return kafkaadmin.Count(n, noun) }

func Number[T int32 | int64](n *T) string {
	if n == nil {
		return "-"
	}
	return strconv.FormatInt(int64(*n), 10)
}

// OrDash returns text as a table cell: escaped, or a dash if it is empty.
func OrDash(text string) string {
	if text == "" {
		return "-"
	}
	return escape.Line(text)
}

// Size formats a number of bytes with a unit.
func Size(n int64) string {
	const unit = 1024
	if n < unit {
		return fmt.Sprintf("%d B", n)
	}
	value := float64(n) / unit
	at := 0
	for value >= unit && at < 4 {
		value /= unit
		at++
	}
	return fmt.Sprintf("%.1f %cB", value, "KMGTP"[at])
}

func Time(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return time.UnixMilli(ms).UTC().Format(time.RFC3339)
}
