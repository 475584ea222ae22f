package acl

import (
	"net/netip"
	"testing"

	"github.com/korvet-io/korvet/internal/security"
)

func TestExplanationNamesTheDecidingRules(t *testing.T) {
	orders := func(principal, host string, op Operation, p Permission) Binding {
		return Binding{Pattern{Topic, Prefixed, "ord"}, principal, host, op, p}
	}
	grant, denial := orders("User:*", "*", Read, Allow), orders("User:alice", "10.0.0.0/8", All, Deny)
	acls, err := decodeSet(map[string]string{
		grant.field(): "1", denial.field(): "1", orders("User:bob", "*", Write, Allow).field(): "1",
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		from, topic   string
		op            Operation
		basis         Basis
		rules, others int
		first         Binding
	}{
		{"192.0.2.1", "orders", Describe, ByGrant, 1, 1, grant},
		{"", "orders", Read, ByGrant, 1, 1, grant},
		{"10.1.2.3", "orders", Read, ByDenial, 2, 0, denial},
		{"192.0.2.1", "orders", Write, ByDefault, 0, 1, Binding{}},
		{"10.1.2.3", "returns", Write, ByUnprotected, 0, 0, Binding{}},
	} {
		address, _ := netip.ParseAddr(c.from)
		access := Access{&Authorizer{opt: Options{AllowIfNoACL: true}}, acls,
			security.Caller{Principal: security.User("alice"), Address: address}}
		d := access.explain(c.op, Topic, c.topic)
		if d.Basis != c.basis || d.Allowed != (c.basis == ByGrant || c.basis == ByUnprotected) ||
			len(d.Rules) != c.rules || len(d.OtherHosts) != c.others || c.rules > 0 && d.Rules[0] != c.first {
			t.Errorf("%v on %s from %q: %+v", c.op, c.topic, c.from, d)
		}
	}
}
