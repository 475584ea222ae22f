package config

import (
	"slices"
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
			doc: "Enforces [ACLs](acls.md) on all ports. Set it on every broker and worker."},
		{name: superUsersName, field: func(c *Config) any { return &c.ACL.SuperUsers },
			canonical: func(list string) string { return strings.Join(units.SplitPrincipals(list), ";") },
			doc: "Principals that ACLs do not apply to, separated by semicolons: " +
				"`User:admin;User:CN=ops,O=Example;Group:platform`."},
		{name: "korvet.broker.allow-everyone-if-no-acl-found", def: "false",
			field: func(c *Config) any { return &c.ACL.AllowIfNoACL },
			doc: "Allows everyone to use a resource that has no ACL. That includes the cluster, " +
				"and so the changing of ACLs and users."},
	}
}

// SuperUserNames returns the super users without the prefix "User:".
func (a *ACL) SuperUserNames() []string { return a.superNames(units.UserPrefix) }

// SuperGroupNames returns the groups of super users without the prefix "Group:".
func (a *ACL) SuperGroupNames() []string { return a.superNames(units.GroupPrefix) }

func (a *ACL) superNames(prefix string) (names []string) {
	for _, principal := range units.SplitPrincipals(a.SuperUsers) {
		if name, ok := strings.CutPrefix(principal, prefix); ok {
			names = append(names, name)
		}
	}
	return names
}

func (a *ACL) validate(add problemFunc) {
	isInvalid := func(principal string) bool {
		_, name, _ := strings.Cut(principal, ":")
		return !units.IsPrincipal(principal) || name == "*" || strings.Contains(name, ";")
	}
	add(slices.ContainsFunc(units.SplitPrincipals(a.SuperUsers), isInvalid), superUsersName, a.SuperUsers,
		"must be principals of the form User:name or Group:name, without wildcards, separated by semicolons")
	add(a.SuperUsers != "" && !a.Enabled, superUsersName, a.SuperUsers,
		"needs korvet.broker.acl.enabled=true, without which every user may do everything")
}
