package settings

import "testing"

func TestOffsetsHaveTheirSignsAsInPostgreSQL(t *testing.T) {
	for given, want := range map[string]string{
		"2": "Etc/GMT-2", "-3": "Etc/GMT+3", "GMT-01:00": "Etc/GMT-1", "UTC+5": "Etc/GMT+5", "+02:00": "Etc/GMT+2",
		"0": "Etc/GMT+0", "utc": "UTC", "america/new_york": "America/New_York", "America/Argentina/Salta": "America/Argentina/Salta",
	} {
		s, _, err := Settings{}.Set("TimeZone", []string{given}, false)
		if err != nil || s.Zone().String() != want {
			t.Errorf("%s: got %s, %v", given, s.Zone(), err)
		}
	}
}

// FuzzSet checks that the server can use any value that SET has accepted, and that SHOW's text can be set again.
func FuzzSet(f *testing.F) {
	for _, value := range []string{"1.5min", "Europe/Rome", "Local", `"$user", copied`, "on", "9999999999d"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, known := range table {
			s, _, _ := For("ann").Set(known.name, []string{value}, false)
			if s.Zone() == nil || s.Encoding() == nil || s.Schema() == "" || s.StatementTimeout() < 0 {
				t.Errorf("%s leaves %+v", known.name, s)
			}
			if _, _, err := s.Set(known.name, []string{s.value(known.name)}, true); err != nil {
				t.Error(err)
			}
		}
	})
}
