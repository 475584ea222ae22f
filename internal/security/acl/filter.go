package acl

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Filter selects ACLs. A nil string and an enumeration's ANY match everything. The pattern type MATCH selects every ACL that
// applies to the resource name, including wildcards and prefixes.
type Filter kmsg.DeleteACLsRequestFilter

// Everything returns the filter that selects all ACLs.
func Everything() Filter {
	return Filter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

// Validate returns ErrInvalid if an enumeration has an unknown value.
func (f *Filter) Validate() error {
	if f.ResourceType < kmsg.ACLResourceTypeAny || f.ResourceType > kmsg.ACLResourceTypeUser ||
		f.ResourcePatternType < kmsg.ACLResourcePatternTypeAny || f.ResourcePatternType > Prefixed ||
		f.Operation < kmsg.ACLOperationAny || f.Operation > twoPhaseCommit ||
		f.PermissionType < kmsg.ACLPermissionTypeAny || f.PermissionType > Allow {
		return fmt.Errorf("%w filter: unknown resource type, pattern type, operation or permission", ErrInvalid)
	}
	return nil
}

func (f *Filter) matches(b *Binding) bool {
	return f.matchesPattern(b.Pattern) && nilOrEqual(f.Principal, b.Principal) && nilOrEqual(f.Host, b.Host) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == b.Operation) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == b.Permission)
}

func (f *Filter) matchesPattern(p Pattern) bool {
	if f.ResourceType != kmsg.ACLResourceTypeAny && f.ResourceType != p.Resource {
		return false
	}
	switch f.ResourcePatternType {
	case kmsg.ACLResourcePatternTypeMatch:
		return f.ResourceName == nil || p.covers(*f.ResourceName)
	case kmsg.ACLResourcePatternTypeAny, p.Type:
		return nilOrEqual(f.ResourceName, p.Name)
	}
	return false
}

func nilOrEqual(want *string, value string) bool { return want == nil || *want == value }
