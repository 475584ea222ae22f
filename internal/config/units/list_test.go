package units

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSplitPrincipals(t *testing.T) {
	for list, want := range map[string][]string{
		"User:a,User:b":                     {"User:a", "User:b"},
		"User:a; User:b;":                   {"User:a", "User:b"},
		"User:a User:b\r\nUser:c":           {"User:a", "User:b", "User:c"},
		"\ufeffUser : a,\u00a0User:b\u200b": {"User:a", "User:b"},
		"User:CN=Ann Lee,O=x,User:CN=b,O=y": {"User:CN=Ann Lee,O=x", "User:CN=b,O=y"},
		"User:a,user:b":                     {"User:a", "user:b"},
		"User:system:serviceaccount:n:s":    {"User:system:serviceaccount:n:s"},
		" , ":                               nil,
	} {
		if got := SplitPrincipals(list); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
	}
}

func TestPrincipalWarning(t *testing.T) {
	for principal, want := range map[string]string{
		"User:a": "", "User:*": "", "User:ANONYMOUS": "", "User:CN=*.example.com,O=x": "",
		"User:a,b": "comma", "User:app-*": "wildcard", "User:anonymous": "ANONYMOUS", "User:CN=a, O=b": "space",
		"User:“a”": "quotation", "User:a b": "space", "User:a\u200bb": "invisible", "User:USER:a": "begins with USER:",
		"User:system:serviceaccount:n:s": "", "User:CN=Ann Lee,O=x": "",
	} {
		if got := PrincipalWarning(principal); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", principal, got, want)
		}
	}
}

func TestParseTimeRefusesNumbersInOtherUnits(t *testing.T) {
	for _, text := range []string{"15", "2027", "5000", "20260131", "1780000000", "4000000000", "202601310800"} {
		if ms, err := ParseTime(text, time.Now()); err == nil || !strings.Contains(err.Error(), "seconds") {
			t.Errorf("%s: %d, %v", text, ms, err)
		}
	}
}

func TestRetentionWithoutAUnitIsReported(t *testing.T) {
	for text, want := range map[string]bool{
		"30": true, "168": true, "86400": true, "2592000": true,
		"30ms": false, "30d": false, "60000": false, "604800000": false, "0": false, "-1": false,
	} {
		if got := RetentionWarning(text); (got != "") != want {
			t.Errorf("%s: %q", text, got)
		}
	}
}

func FuzzSplitPrincipals(f *testing.F) {
	f.Add("User: a,User:CN=b,O=c;\u00a0user :d")
	f.Fuzz(func(t *testing.T, list string) {
		for _, principal := range SplitPrincipals(list) {
			if principal == "" || Trim(principal) != principal {
				t.Errorf("%q has the item %q", list, principal)
			}
		}
	})
}
