package cmdline

import (
	"testing"
	"time"
)

func TestDatetimesAreUTCUnlessTheyHaveAZone(t *testing.T) {
	eight := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC).UnixMilli()
	for text, want := range map[string]int64{
		"2026-01-31T08:00:00.000":       eight,
		"2026-01-31T08:00:00":           eight,
		"2026-01-31T08:00:00.123":       eight + 123,
		"2026-01-31T08:00:00.000Z":      eight,
		"2026-01-31T09:00:00.000+01":    eight,
		"2026-01-31T09:00:00.000+0100":  eight,
		"2026-01-31T13:30:00.000+05:30": eight,
		"2026-01-31T00:00:00-08:00":     eight,
		"2026-01-31":                    eight - 8*3_600_000,
		"2026-01-31T08:00":              eight,
		"2026-01-31T08:00:00.5":         eight + 500,
		"1780000000000":                 1780000000000,
		"1960-01-01T00:00:00.000":       0,
	} {
		if got, err := ParseDatetime(text); err != nil || got != want {
			t.Errorf("%s: %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "20260131", "2026-13-31T08:00:00.000", "2026-02-30T08:00:00.000",
		"2026-01-31T08:00:00.000 CET", "1780000000"} {
		if got, err := ParseDatetime(text); err == nil {
			t.Errorf("%q is %d, want an error", text, got)
		}
	}
}
