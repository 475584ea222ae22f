package config

import (
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

// ACL configures authorization.
type ACL struct {
	Enabled      bool
	SuperUsers   string // as in Kafka: User:a;User:b
	AllowIfNoACL bool
}

const superUsersName = "korvet.broker.super-users"

func aclSettings() []setting {
	return []setting{
		{name: "korvet.broker.acl.enabled", def: "false", field: func(c *Config) any { return &c.ACL.Enabled },
			doc: "Enforces [ACLs](acls.md) on the Kafka and HTTP ports. Set it on every broker and worker."},
		{name: superUsersName, field: func(c *Config) any { return &c.ACL.SuperUsers },
			canonical: func(list string) string { return strings.Join(units.SplitPrincipals(list), ";") },
			doc: "Principals that ACLs do not apply to, separated by semicolons: " +
				"`User:admin;User:CN=ops,O=Example`."},
		{name: "korvet.broker.allow-everyone-if-no-acl-found", def: "false",
			field: func(c *Config) any { return &c.ACL.AllowIfNoACL },
			doc: "Allows everyone to use a resource that has no ACL. That includes the cluster, " +
				"and so the changing of ACLs and users."},
	}
}

// SuperUserNames returns the super users without the prefix "User:".
func (a *ACL) SuperUserNames() []string {
	names, _ := parseSuperUsers(a.SuperUsers) // Load has checked them
	return names
}

func parseSuperUsers(list string) (names []string, ok bool) {
	for _, principal := range units.SplitPrincipals(list) {
		name, ok := strings.CutPrefix(principal, units.UserPrefix)
		if !ok || name == "" || name == "*" || strings.Contains(name, ";") {
			return nil, false
		}
		names = append(names, name)
	}
	return names, true
}

func (a *ACL) validate(add problemFunc) {
	_, ok := parseSuperUsers(a.SuperUsers)
	add(!ok, superUsersName, a.SuperUsers,
		"must be principals of the form User:name, without wildcards, separated by semicolons")
	add(a.SuperUsers != "" && !a.Enabled, superUsersName, a.SuperUsers,
		"needs korvet.broker.acl.enabled=true, without which every user may do everything")
}
