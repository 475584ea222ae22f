package autotype

import (
	"testing"
	"time"
)

func timeOf(text string) (v scalar) {
	v.parseString([]byte(text))
	return v
}

func TestOnlyStrictISO8601IsATime(t *testing.T) {
	local := map[string]string{
		"2026-01-31": "2026-01-31T00:00:00Z", "2024-02-29": "2024-02-29T00:00:00Z", "0001-01-01": "0001-01-01T00:00:00Z",
		"2026-01-31T08:05": "2026-01-31T08:05:00Z", "2026-01-31 08:05:09": "2026-01-31T08:05:09Z",
		"1969-12-31T23:59:59.25": "1969-12-31T23:59:59.25Z",
	}
	zoned := map[string]string{
		"2026-01-31T08:05:09Z": "2026-01-31T08:05:09Z", "2026-01-31T08:05Z": "2026-01-31T08:05:00Z",
		"2026-01-31 08:05:09+01": "2026-01-31T07:05:09Z", "2026-01-31T08:05:09-0130": "2026-01-31T09:35:09Z",
		"2026-01-01T00:00:00.123456789+05:45": "2025-12-31T18:15:00.123456Z",
	}
	for family, cases := range map[Family]map[string]string{LocalTimes: local, ZonedTimes: zoned} {
		for text, want := range cases {
			v := timeOf(text)
			if got := time.UnixMicro(v.int).UTC().Format(time.RFC3339Nano); v.family != family || got != want {
				t.Errorf("%s is %s of family %d, want %s of family %d", text, got, v.family, want, family)
			}
		}
	}

	for _, text := range []string{
		"2026-02-30", "2025-02-29", "2026-13-01", "0000-01-01", "2026-1-31", "2026/01/31", "20260131", "2026-01", "08:05:09",
		"2026-01-31T", "2026-01-31T08", "2026-01-31T24:00", "2026-01-31T08:05:60", "2026-01-31T08:05:09.", "2026-01-31Z",
		"2026-01-31T08:05:09+1", "2026-01-31T08:05:09+01:", "2026-01-31 08:05:09 UTC", "2026-01-31 is a Saturday",
		" 2026-01-31", "0001-01-01T00:00:00+01:00", "9999-12-31T23:00:00-05:00",
	} {
		if v := timeOf(text); v.family != Texts {
			t.Errorf("%q is of family %d, want text", text, v.family)
		}
	}
}

func FuzzTimesAgreeWithTheStandardLibrary(f *testing.F) {
	for _, seed := range []string{"2026-01-31", "2026-01-31T08:05:09.123456789+05:45", "2024-02-29 23:59"} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, text string) {
		v := timeOf(text)
		if v.family == Texts {
			return
		}

		for _, clock := range []string{"", "T15:04", "T15:04:05", " 15:04", " 15:04:05"} {
			for _, zone := range []string{"", "Z07", "Z0700", "Z07:00"} {
				want, err := time.Parse(time.DateOnly+clock+zone, text)
				if err == nil && want.UnixMicro() == v.int && (zone != "") == (v.family == ZonedTimes) {
					return
				}
			}
		}
		t.Errorf("%q was read as %v, of family %d", text, time.UnixMicro(v.int).UTC(), v.family)
	})
}
