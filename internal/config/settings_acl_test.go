package config

import (
	"slices"
	"testing"
)

func TestSuperUsersAreSplitOutsideCertificateSubjects(t *testing.T) {
	for list, want := range map[string][]string{
		"User:a; User:CN=b,O=c;": {"a", "CN=b,O=c"},
		"User:a, User:b":         {"a", "b"},
		"User: a\u00a0User:b":    {"a", "b"},
		"User:a;Group:Site Ops":  {"a", "Site Ops"},
		"Group:*":                nil,
		"Role:a":                 nil,
		"User:a;b":               nil,
		"User:":                  nil,
		"User:*":                 nil,
	} {
		a := ACL{Enabled: true, SuperUsers: list}
		got := append(a.SuperUserNames(), a.SuperGroupNames()...)
		a.validate(func(wrong bool, _ string, _ any, _ string) {
			if wrong {
				got = nil
			}
		})
		if !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", list, got, want)
		}
	}
}
