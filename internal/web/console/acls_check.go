package console

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type accessDecision struct {
	Allowed     bool      `json:"allowed"`
	Basis       acl.Basis `json:"basis" doc:"acls_off, super_user, deny_rule, allow_rule, no_acl_found or no_rule."`
	Explanation string    `json:"explanation"`
	Rules       []aclRule `json:"acls" doc:"Those that apply, denials first."`
	OtherHosts  []aclRule `json:"acls_for_other_hosts" doc:"Those that would apply from another address."`
	doubts
}

func accessParams() []param {
	return []param{
		{"user", "string", "The user's name, or its principal. A user of single sign-on has its present groups."},
		{"operation", "string", "Such as READ or DESCRIBE_CONFIGS."},
		{"resource_type", "string", "TOPIC, GROUP, CLUSTER or TRANSACTIONAL_ID."},
		{"resource", "string", "The resource's name; the cluster needs none."},
		{"host", "string", "The client's IP address. Without it, only the ACLs for all hosts apply."},
	}
}

func explainBasis(basis acl.Basis) string {
	return map[acl.Basis]string{
		acl.ByDisabled:    "ACLs are off, so everyone may do everything.",
		acl.BySuperUser:   "The user is in korvet.broker.super-users, so ACLs do not apply.",
		acl.ByDenial:      "An ACL denies it, which overrides any that allows it.",
		acl.ByGrant:       "An ACL allows it, and none denies it.",
		acl.ByUnprotected: "No ACL covers the resource, and korvet.broker.allow-everyone-if-no-acl-found is true.",
		acl.ByDefault:     "No ACL allows it.",
	}[basis]
}

// checkAccess needs the right to list ACLs, since it reveals them.
func checkAccess(q *request) (*accessDecision, error) {
	if err := q.access.Check("console", acl.Describe, acl.Cluster, acl.ClusterName); err != nil {
		return nil, err
	}
	get := func(name string) string { return units.Trim(q.query.Get(name)) }
	user := useradmin.NameOf(get("user"))
	name := get("resource")
	t, _ := kmsg.ParseACLResourceType(get("resource_type"))
	op, _ := acl.ParseOperation(get("operation"))
	address, addressErr := netip.ParseAddr(get("host"))
	if t == acl.Cluster {
		name = acl.ClusterName
	}
	switch {
	case user == "":
		return nil, invalid("name the user")
	case acl.OperationsOf(t) == nil:
		return nil, invalid("resource_type must be TOPIC, GROUP, CLUSTER or TRANSACTIONAL_ID")
	case !slices.Contains(acl.OperationsOf(t), op):
		return nil, invalid("operation %q does not apply to a resource of type %s", get("operation"), t)
	case name == "":
		return nil, invalid("name the resource")
	case addressErr != nil && get("host") != "":
		return nil, invalid("host %q is not an IP address", get("host"))
	}

	principal, err := useradmin.PrincipalOf(q.ctx, q.directory(), user)
	if err != nil {
		return nil, err
	}
	d, err := q.ACLs.Explain(q.ctx, security.Caller{Principal: principal, Address: address.Unmap()}, op, t, name)
	decision := &accessDecision{
		Allowed: d.Allowed, Basis: d.Basis, Explanation: explainBasis(d.Basis),
		Rules: rulesOf(d.Rules), OtherHosts: rulesOf(d.OtherHosts),
	}
	if warning := units.UserNameWarning(user); warning != "" {
		decision.Warnings = append(decision.Warnings, fmt.Sprintf("the user name %q %s", user, warning))
	}
	if warning := units.NameWarning(name); warning != "" {
		decision.Warnings = append(decision.Warnings, fmt.Sprintf("%s %q %s", t, name, warning))
	}
	return decision, err
}

type accessForm struct {
	Decision *accessDecision
	Problem  string
}

// accessPage keeps the form on the page while it is incomplete or wrong.
func accessPage(q *request) (form accessForm, err error) {
	form.Decision, err = checkAccess(q)
	if err == nil || describeError(err).Code != http.StatusBadRequest {
		return form, err
	}
	if q.query.Has("operation") {
		form.Problem = err.Error()
	}
	return form, nil
}
