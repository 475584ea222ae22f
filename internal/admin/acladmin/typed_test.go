package acladmin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/security/acl"
)

func denial(resource acl.ResourceType, name, principal, host string) acl.Binding {
	return acl.Binding{
		Pattern:   acl.Pattern{Resource: resource, Type: acl.Literal, Name: name},
		Principal: principal, Host: host, Operation: acl.Read, Permission: acl.Deny,
	}
}

func TestParseSplitsLists(t *testing.T) {
	bindings, warnings, err := Parse([]acl.Binding{denial(acl.Topic, "x; y\u200b", "User: ann,User:CN=b,O=c", " ::1")})
	var got []string
	for _, b := range bindings {
		got = append(got, fmt.Sprint(b.Name, " ", b.Principal, " ", b.Host))
	}
	const want = "x User:ann ::1|x User:CN=b,O=c ::1|y User:ann ::1|y User:CN=b,O=c ::1"
	if strings.Join(got, "|") != want || warnings != nil || err != nil {
		t.Errorf("%q, %q, %v", got, warnings, err)
	}
}

func TestACLsThatMatchNothingAreRefusedOrDoubted(t *testing.T) {
	for want, b := range map[string]acl.Binding{
		"error: principal":           denial(acl.Topic, "t", "user:ann", "*"),
		"error: host":                denial(acl.Topic, "t", "User:ann", "10.0.0.*"),
		`error: no topic matches "t`: denial(acl.Topic, "t*", "User:ann", "*"),
		`error: no topic matches "'`: denial(acl.Topic, "'t'", "User:ann", "*"),
		"error: READ is not":         denial(acl.TransactionalID, "t", "User:ann", "*"),
		"has a comma":                denial(acl.Topic, "t", "User:ann, joe", "*"),
		"has a space":                denial(acl.Topic, "t", "User:ann joe", "*"),
		"begins with user:":          denial(acl.Topic, "t", "User:user:ann", "*"),
		"begins with Group:":         denial(acl.Topic, "t", "User:Group:ops", "*"),
		`GROUP "g, h" is one name`:   denial(acl.Group, "g, h", "User:ann", "*"),
		"is not a wildcard":          denial(acl.Group, "*-eu", "User:ann", "*"),
	} {
		_, warnings, err := Parse([]acl.Binding{b})
		if got := fmt.Sprint(warnings, " error: ", err); !strings.Contains(got, want) {
			t.Errorf("%+v: %s, want %s", b, got, want)
		}
		if Warning(b) == "" {
			t.Errorf("%+v has no warning once it is stored", b)
		}
	}
}

func TestStoredListsHaveAWarning(t *testing.T) {
	for b, want := range map[acl.Binding]bool{
		denial(acl.Topic, "x, y", "User:ann", "*"):         true,
		denial(acl.Topic, "x", "User: ann", "*"):           true,
		denial(acl.Topic, "x", "User:ann,User:joe", "*"):   true,
		denial(acl.Topic, "x", "User:CN=a,User:CN=b", "*"): true,
		denial(acl.Topic, "*", "User:*", "10.0.0.0/8"):     false,
		denial(acl.Group, "g 1", "User:CN=A B,O=c", "*"):   false,
	} {
		if got := Warning(b); (got != "") != want {
			t.Errorf("%+v: %q", b, got)
		}
	}
}

func TestListsThatMultiplyTooFarAreRefused(t *testing.T) {
	b := denial(acl.Topic, strings.Repeat("t,", 1000), strings.Repeat("User:a,", 1000), strings.Repeat("::1,", 1000))
	if _, _, err := Parse([]acl.Binding{b}); err == nil || !strings.Contains(err.Error(), "more than 10000") {
		t.Error(err)
	}
}
