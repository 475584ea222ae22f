package units

import (
	"testing"
	"time"
)

func TestRetentionTakesYearsAndForever(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1y": 365 * day, "2 Years": 730 * day, "1y30d": 395 * day, "forever": -time.Millisecond,
		" Unlimited": -time.Millisecond, "-1": -time.Millisecond, "60000": time.Minute,
	} {
		if got, err := ParseRetention(text); err != nil || got != want {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "never", "6M", "1 month", "300y"} {
		if got, err := ParseRetention(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestRetentionsAreFormattedExactly(t *testing.T) {
	for ms, want := range map[int64]string{-1: "forever", 0: "0ms", 1500: "1500ms", 5_400_000: "90m", 31_536_000_000: "1y"} {
		if got := FormatRetention(ms); got != want {
			t.Errorf("%d: got %s, want %s", ms, got, want)
		}
	}
}

func TestFormattedTimesAreReadBack(t *testing.T) {
	for _, ms := range []int64{0, 5000, 1769846400000, 1769846400250} {
		if got, err := ParseTime(FormatTime(ms), time.Now()); err != nil || got != ms {
			t.Errorf("%s: got %d, %v, want %d", FormatTime(ms), got, err, ms)
		}
	}
}
