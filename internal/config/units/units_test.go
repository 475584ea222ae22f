package units

import (
	"strconv"
	"testing"
	"time"
)

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "-1": -1, "1048576": 1 << 20, "512KB": 512 << 10, "10GB": 10 << 30, "10 gb": 10 << 30, "1MiB": 1 << 20,
		"2TB": 2 << 40, "3k": 3 << 10, "7B": 7,
		"1.5GB": 3 << 29, "10Gi": 10 << 30, " 10GB ": 10 << 30, "010k": 10 << 10, "0b": 0, "1,048,576": 1 << 20,
	} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("%q: got %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "MB", "1,5GB", "1.5", "1XB", "1e3", "9223372036854775808", "8388608TB",
		"--1", "1 2"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("%q: got %d, want an error", text, got)
		}
	}
}

func TestParseMillis(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "-1": -time.Millisecond, "1500": 1500 * time.Millisecond, "500ms": 500 * time.Millisecond,
		"3s": 3 * time.Second, "1m": time.Minute, "7d": 168 * time.Hour, "1h30m": 90 * time.Minute,
		"1.5s": 1500 * time.Millisecond, "1 s": time.Second, "7D": 7 * day, "2 weeks": 14 * day,
		"1H 30M": 90 * time.Minute, "PT1H": time.Hour, "5MS": 5 * time.Millisecond,
	} {
		if got, err := ParseMillis(text); err != nil || got != want {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "s", "6M", "1us", "-1s", "99999999999999999999d", "106752d",
		"106751d106751d", "9223372036854775807"} {
		if got, err := ParseMillis(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestParseInt(t *testing.T) {
	for text, want := range map[string]int64{"0100": 100, "09": 9, "-010": -10, " 7 ": 7, "1_000": 1000,
		"1,000,000": 1e6, "0x10": 16} {
		if got, err := ParseInt(text, 32); err != nil || got != want {
			t.Errorf("%q: got %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "1,5", "0,100", "1.000", "1e3", "2147483648"} {
		if got, err := ParseInt(text, 32); err == nil {
			t.Errorf("%q: got %d, want an error", text, got)
		}
	}
}

func FuzzParsers(f *testing.F) {
	for _, seed := range []string{"0100", "1.5Gi", "P1DT2H", "1h.5m", "2026-01-31 08:00+01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		size, sizeErr := ParseSize(text)
		if want, err := strconv.ParseInt(text, 10, 64); err == nil && (size != want || sizeErr != nil) {
			t.Errorf("size %d, %v, want %d", size, sizeErr, want)
		}
		d, _ := ParseDuration(text)
		if again, err := ParseDuration(d.String()); err != nil || again != d {
			t.Errorf("%v is read back as %v, %v", d, again, err)
		}
		if ms, _ := ParseTime(text, time.Unix(0, 0)); ms < 0 {
			t.Errorf("negative time %d", ms)
		}
	})
}

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"2026-01-31T08:00:00Z":          now,
		"2026-01-31T09:00:00.250+01:00": now.Add(250 * time.Millisecond),
		"2026-01-31":                    now.Add(-8 * time.Hour),
		"2026-01-31 08:00:00":           now,
		"2026-01-31T08:00:00":           now,
		"2026-01-31 8:00 UTC":           now,
		"P1D":                           now.Add(-day),
		"7 d":                           now.Add(-7 * day),
		"2 days ago":                    now.Add(-2 * day),
		"7d":                            now.Add(-7 * 24 * time.Hour),
		"1d12h":                         now.Add(-36 * time.Hour),
		"36h":                           now.Add(-36 * time.Hour),
		"500ms":                         now.Add(-500 * time.Millisecond),
		"99999999999999":                time.UnixMilli(99999999999999),
		"1769846400000":                 now,
		"0":                             time.UnixMilli(0),
		"1960-01-01":                    time.UnixMilli(0),
		"100000d":                       time.UnixMilli(0),
	} {
		if got, err := ParseTime(text, now); err != nil || got != want.UnixMilli() {
			t.Errorf("%s: %d, %v, want %d", text, got, err, want.UnixMilli())
		}
	}
	for _, text := range []string{"", "yesterday", "-1", "-7d", "2026-13-01", "01/02/2026", "999999999999d",
		"20260131080000", "1769846400000000", "1769846400000000000"} {
		if got, err := ParseTime(text, now); err == nil {
			t.Errorf("%q is %d, want an error", text, got)
		}
	}
}

func TestParseISODuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"P1D": day, "PT1.5H": 90 * time.Minute, "PT1H30M": 90 * time.Minute, "P2DT3H4M5.5S": 2*day + 3*time.Hour +
			4*time.Minute + 5500*time.Millisecond, "pt10s": 10 * time.Second, "PT0S": 0, "P100000D": 100000 * day,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%s: %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "P", "PT", "P1DT", "30", "P1H", "P1M", "P1Y", "-PT1H", "PT1M1H", "P106752D",
		"P106751DT24H", "P99999999999999999999D", "PT9999999999999H"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is %v, want an error", text, got)
		}
	}
}
