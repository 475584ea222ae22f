package acl

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/security"
)

// Basis is what decided an operation.
type Basis string

// The values are part of the console's API.
const (
	ByDisabled    Basis = "acls_off"
	BySuperUser   Basis = "super_user"
	ByDenial      Basis = "deny_rule"
	ByGrant       Basis = "allow_rule"
	ByUnprotected Basis = "no_acl_found" // Options.AllowIfNoACL
	ByDefault     Basis = "no_rule"
)

// Decision is the outcome of a check, with its explanation.
type Decision struct {
	Allowed bool
	Basis   Basis
	// Rules are the ACLs that apply, denials first. OtherHosts are those that would apply from another address.
	Rules, OtherHosts []Binding
}

// IsSuperUser reports whether ACLs are enabled and do not apply to a principal.
func (a *Authorizer) IsSuperUser(p security.Principal) bool {
	if a == nil {
		return false
	}
	return slices.Contains(a.opt.SuperUsers, security.User(p.Name())) || slices.ContainsFunc(a.opt.SuperGroups, p.IsIn)
}

// Explain decides an operation under the ACLs that Redis has now, and records no denial. For a caller without an
// address, only the ACLs for all hosts apply. As in a request, CREATE on the cluster allows creating any topic.
func (a *Authorizer) Explain(
	ctx context.Context, c security.Caller, op Operation, t ResourceType, name string,
) (Decision, error) {
	if a == nil {
		return Decision{Allowed: true, Basis: ByDisabled}, nil
	} else if a.IsSuperUser(c.Principal) {
		return Decision{Allowed: true, Basis: BySuperUser}, nil
	}
	acls, err := a.hash.Current(ctx)
	if err != nil {
		return Decision{}, err
	}
	access := Access{authorizer: a, acls: acls, caller: c}
	if op == Create && t == Topic && access.Allows(Create, Cluster, ClusterName) {
		t, name = Cluster, ClusterName
	}
	return access.explain(op, t, name), nil
}

func (a Access) explain(op Operation, t ResourceType, name string) Decision {
	d := Decision{Allowed: a.Allows(op, t, name)}
	for _, b := range a.acls.bindings {
		if b.Resource != t || !b.covers(name) || !b.AppliesTo(a.caller.Principal) {
			continue
		}
		r := ruleOf(b)
		if r.applies(op, a.caller.Address) {
			d.Rules = append(d.Rules, b)
			continue
		}
		r.anyHost = true
		if r.applies(op, a.caller.Address) {
			d.OtherHosts = append(d.OtherHosts, b)
		}
	}
	slices.SortFunc(d.OtherHosts, Compare)
	slices.SortFunc(d.Rules, Compare)
	slices.SortStableFunc(d.Rules, func(x, y Binding) int { return int(x.Permission - y.Permission) }) // Deny < Allow
	switch {
	case d.Allowed && len(d.Rules) > 0:
		d.Basis = ByGrant
	case d.Allowed:
		d.Basis = ByUnprotected
	case len(d.Rules) > 0:
		d.Basis = ByDenial
	default:
		d.Basis = ByDefault
	}
	return d
}
