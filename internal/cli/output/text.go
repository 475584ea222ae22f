// Package output formats what all commands print alike: JSON, warnings, counts, sizes and times.
package output

import (
	"fmt"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/escape"
)

// Count formats a number with its noun, in the plural if that is needed.
func Count(n int, noun string) string { return kafkaadmin.Count(n, noun) }

// Number returns n as a table cell, or a dash if it is nil.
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

// Time formats Unix milliseconds in UTC, and 0 as a dash.
func Time(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return time.UnixMilli(ms).UTC().Format(time.RFC3339)
}
