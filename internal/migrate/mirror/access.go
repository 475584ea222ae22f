package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// ACLs and quotas are added to those of the target. An entry is removed there only if this run has seen the source
// remove it, because the target may have entries of its own.

// binding is one ACL.
type binding struct {
	resource        kmsg.ACLResourceType
	pattern         kmsg.ACLResourcePatternType
	name            string
	principal, host string
	operation       kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

func (b binding) String() string {
	return fmt.Sprintf("%s %s %s on %s %s %s", b.permission, b.principal, b.operation, b.pattern, b.resource, b.name)
}

// validate returns why korvet would refuse the ACL.
func (b binding) validate() error {
	return acl.Binding{
		Pattern:   acl.Pattern{Resource: b.resource, Type: b.pattern, Name: b.name},
		Principal: b.principal, Host: b.host, Operation: b.operation, Permission: b.permission,
	}.Validate()
}

// readACLs returns a side's ACLs. A source without an authorizer has none.
func (cs clusters) readACLs(ctx context.Context, s side) (map[binding]bool, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, cs[s].Client)
	if err == nil {
		err = codeError(resp.ErrorCode, resp.ErrorMessage)
	}
	if s == source && errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list the ACLs of the %s: %w", s, err)
	}
	all := map[binding]bool{}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			all[binding{
				r.ResourceType, r.ResourcePatternType, r.ResourceName, a.Principal, a.Host, a.Operation, a.PermissionType,
			}] = true
		}
	}
	return all, nil
}

type aclFollower struct {
	clusters clusters
	seen     map[binding]bool // at the source
}

func (f *aclFollower) follow(ctx context.Context, _ []topic) error {
	from, err := f.clusters.readACLs(ctx, source)
	if err != nil || len(from)+len(f.seen) == 0 {
		return err
	}
	to, err := f.clusters.readACLs(ctx, target)
	if err != nil {
		return err
	}
	revoked := slices.DeleteFunc(slices.Collect(maps.Keys(f.seen)), func(b binding) bool { return from[b] || !to[b] })
	if err := f.remove(ctx, revoked); err != nil {
		return err
	}
	f.seen = from
	// In one request, since the first ACL of a resource closes it to those whom only the others allow.
	return f.add(ctx, slices.DeleteFunc(slices.Collect(maps.Keys(from)), func(b binding) bool { return to[b] }))
}

func (f *aclFollower) add(ctx context.Context, list []binding) error {
	if len(list) == 0 {
		return nil
	}
	req := kmsg.NewPtrCreateACLsRequest()
	for _, b := range list {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: b.resource, ResourcePatternType: b.pattern, ResourceName: b.name, Principal: b.principal,
			Host: b.host, Operation: b.operation, PermissionType: b.permission,
		})
	}
	resp, err := req.RequestWith(ctx, f.clusters[target].Client)
	if err != nil {
		return err
	}
	for i, r := range resp.Results[:min(len(resp.Results), len(list))] {
		if failed := codeError(r.ErrorCode, r.ErrorMessage); failed != nil {
			err = fmt.Errorf("add the ACL %s: %w", list[i], failed)
		}
	}
	return err
}

func (f *aclFollower) remove(ctx context.Context, list []binding) error {
	if len(list) == 0 {
		return nil
	}
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, b := range list {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: b.resource, ResourcePatternType: b.pattern, ResourceName: &b.name, Principal: &b.principal,
			Host: &b.host, Operation: b.operation, PermissionType: b.permission,
		})
	}
	resp, err := req.RequestWith(ctx, f.clusters[target].Client)
	if err != nil {
		return err
	}
	for i, r := range resp.Results[:min(len(resp.Results), len(list))] {
		if failed := codeError(r.ErrorCode, r.ErrorMessage); failed != nil {
			err = fmt.Errorf("remove the ACL %s: %w", list[i], failed)
		}
	}
	return err
}

// quota is one limit of a user, a client id or an address.
type quota struct {
	entity kadm.ClientQuotaEntity
	kadm.ClientQuotaValue
}

// readQuotas returns a side's quotas by a description of their entity and key.
func (cs clusters) readQuotas(ctx context.Context, s side) (map[string]quota, error) {
	described, err := cs[s].Admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return nil, fmt.Errorf("list the quotas of the %s: %w", s, err)
	}
	all := map[string]quota{}
	for _, d := range described {
		slices.SortFunc(d.Entity, func(a, b kadm.ClientQuotaEntityComponent) int { return strings.Compare(a.Type, b.Type) })
		for _, v := range d.Values {
			all[v.Key+" of "+d.Entity.String()] = quota{d.Entity, v}
		}
	}
	return all, nil
}

// alterQuota sets or removes a quota at the target, or only validates that.
func (cs clusters) alterQuota(ctx context.Context, q quota, remove, validateOnly bool) error {
	alter := cs[target].Admin.AlterClientQuotas
	if validateOnly {
		alter = cs[target].Admin.ValidateAlterClientQuotas
	}
	altered, err := alter(ctx, []kadm.AlterClientQuotaEntry{
		{Entity: q.entity, Ops: []kadm.AlterClientQuotaOp{{Key: q.Key, Value: q.Value, Remove: remove}}},
	})
	if err == nil && len(altered) > 0 && altered[0].Err != nil {
		return explained(altered[0].Err, altered[0].ErrMessage)
	}
	return err
}

type quotaFollower struct {
	clusters clusters
	notices  *notices
	seen     map[string]quota // at the source
}

func (f *quotaFollower) follow(ctx context.Context, _ []topic) error {
	from, err := f.clusters.readQuotas(ctx, source)
	if err != nil {
		return err
	}
	to, err := f.clusters.readQuotas(ctx, target)
	if err != nil {
		return err
	}
	for name, q := range f.seen {
		if from[name].entity == nil && to[name].entity != nil {
			if err := f.clusters.alterQuota(ctx, q, true, false); err != nil {
				return fmt.Errorf("remove the quota %s: %w", name, err)
			}
		}
	}
	f.seen = from
	for name, q := range from {
		if to[name].ClientQuotaValue == q.ClientQuotaValue {
			continue
		}
		if err := f.clusters.alterQuota(ctx, q, false, false); errors.Is(err, kerr.InvalidRequest) {
			f.notices.add("quota "+name, "left out the quota %s: %v", name, err)
		} else if err != nil {
			return fmt.Errorf("set the quota %s: %w", name, err)
		}
	}
	return nil
}
