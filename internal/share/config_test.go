package share

import (
	"testing"
	"time"
)

func TestResetReadsISODurations(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"P1DT2H": 26 * time.Hour, "pt1m30.5s": 90500 * time.Millisecond, "PT0S": 0, "P999999999999D": maxAge,
		"P": -1, "PT": -1, "P1DT": -1, "1h": -1, "-PT1H": -1, "P1Y": -1, "": -1,
	} {
		reset := Reset("by_duration:" + text)
		if got, ok := reset.Age(); ok != (want >= 0) || ok && got != want || ok != (reset.Check() == nil) {
			t.Errorf("%s: got %v, %v; want %v", reset, got, ok, want)
		}
	}
}
