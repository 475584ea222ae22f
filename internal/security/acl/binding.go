// Package acl stores access control lists and decides requests as Kafka's StandardAuthorizer does.
package acl

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security"
)

// The enumerations are those of Kafka's protocol.
type (
	ResourceType = kmsg.ACLResourceType
	PatternType  = kmsg.ACLResourcePatternType
	Operation    = kmsg.ACLOperation
	Permission   = kmsg.ACLPermissionType
)

// Short names of their values.
const (
	Topic           = kmsg.ACLResourceTypeTopic
	Group           = kmsg.ACLResourceTypeGroup
	Cluster         = kmsg.ACLResourceTypeCluster
	TransactionalID = kmsg.ACLResourceTypeTransactionalId

	Literal  = kmsg.ACLResourcePatternTypeLiteral
	Prefixed = kmsg.ACLResourcePatternTypePrefixed

	All             = kmsg.ACLOperationAll
	Read            = kmsg.ACLOperationRead
	Write           = kmsg.ACLOperationWrite
	Create          = kmsg.ACLOperationCreate
	Delete          = kmsg.ACLOperationDelete
	Alter           = kmsg.ACLOperationAlter
	Describe        = kmsg.ACLOperationDescribe
	ClusterAction   = kmsg.ACLOperationClusterAction
	DescribeConfigs = kmsg.ACLOperationDescribeConfigs
	AlterConfigs    = kmsg.ACLOperationAlterConfigs
	IdempotentWrite = kmsg.ACLOperationIdempotentWrite

	Allow = kmsg.ACLPermissionTypeAllow
	Deny  = kmsg.ACLPermissionTypeDeny
)

const (
	// ClusterName is the name of the only cluster resource.
	ClusterName = "kafka-cluster"
	// Wildcard matches every literal resource name, user name or host.
	Wildcard = "*"

	// twoPhaseCommit (KIP-939) is the highest operation. kmsg has no name for it.
	twoPhaseCommit     Operation = 15
	twoPhaseCommitName           = "TWO_PHASE_COMMIT"

	maxBindingBytes = 4096

	userPrefix  = "User:"
	groupPrefix = "Group:"
)

// ErrInvalid is an ACL or filter that is not well formed.
var ErrInvalid = errors.New("invalid ACL")

// OperationName returns Kafka's name of an operation.
func OperationName(op Operation) string {
	if op == twoPhaseCommit {
		return twoPhaseCommitName
	}
	return op.String()
}

// ParseOperation is the inverse of OperationName. It also accepts spellings such as DescribeConfigs and describe-configs.
func ParseOperation(name string) (Operation, error) {
	if strings.EqualFold(name, twoPhaseCommitName) || strings.EqualFold(name, "TwoPhaseCommit") {
		return twoPhaseCommit, nil
	}
	return kmsg.ParseACLOperation(name)
}

// OperationsOf lists the operations that apply to a resource type, without All.
func OperationsOf(t ResourceType) []Operation {
	switch t {
	case Topic:
		return []Operation{Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs}
	case Group:
		return []Operation{Read, Delete, Describe, DescribeConfigs, AlterConfigs}
	case Cluster:
		return []Operation{Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite}
	case TransactionalID:
		return []Operation{Write, Describe, twoPhaseCommit}
	}
	return nil
}

// Pattern selects resources of one type by name or prefix.
type Pattern struct {
	Resource ResourceType
	Type     PatternType
	Name     string
}

// covers reports whether the pattern applies to a resource name.
func (p Pattern) covers(name string) bool {
	if p.Type == Prefixed {
		return strings.HasPrefix(name, p.Name)
	}
	return p.Name == name || p.Name == Wildcard
}

// Binding is one ACL.
type Binding struct {
	Pattern
	Principal  string // User:name, User:* or Group:name
	Host       string // an IP address, a CIDR range (KIP-1276) or *
	Operation  Operation
	Permission Permission
}

// AppliesTo reports whether the ACL names a user, one of its groups, or everyone.
func (b Binding) AppliesTo(p security.Principal) bool {
	if group, isGroup := strings.CutPrefix(b.Principal, groupPrefix); isGroup {
		return p.IsIn(group)
	}
	return b.Principal == p.String() || b.Principal == userPrefix+Wildcard
}

// Validate returns ErrInvalid with the reason if b cannot be stored.
func (b Binding) Validate() error {
	var reason string
	switch {
	case len(b.Name)+len(b.Principal)+len(b.Host) > maxBindingBytes:
		reason = fmt.Sprintf("resource name, principal and host exceed %d bytes", maxBindingBytes)
	case b.Resource < Topic || b.Resource > kmsg.ACLResourceTypeUser:
		reason = "the resource type is " + b.Resource.String()
	case b.Type != Literal && b.Type != Prefixed:
		reason = "the pattern type must be LITERAL or PREFIXED"
	case b.Operation < All || b.Operation > twoPhaseCommit:
		reason = "the operation is " + b.Operation.String()
	case b.Permission != Allow && b.Permission != Deny:
		reason = "the permission must be ALLOW or DENY"
	case b.Name == "":
		reason = "the resource name is empty"
	case b.Resource == Cluster && b.Name != ClusterName:
		reason = "the only valid name of the CLUSTER resource is " + ClusterName
	case !strings.Contains(b.Principal, ":") || strings.Contains(b.Principal, separator):
		reason = fmt.Sprintf("principal %q is not of the form User:name or Group:name", b.Principal)
	case !validHost(b.Host):
		reason = fmt.Sprintf("host %q is not an IP address, a CIDR range or *", b.Host)
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", ErrInvalid, reason)
}

func validHost(host string) bool {
	if host == "" || strings.Contains(host, separator) {
		return false
	}
	return !strings.Contains(host, "/") || HostRange(host).IsValid()
}

// HostRange returns the addresses that an ACL's host stands for. It is invalid for the wildcard and for host names, which
// Kafka stores but never matches.
func HostRange(host string) netip.Prefix {
	if addr, err := netip.ParseAddr(host); err == nil {
		return netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen())
	}
	if prefix, err := netip.ParsePrefix(host); err == nil && !prefix.Addr().Is4In6() {
		return prefix
	}
	return netip.Prefix{}
}

const separator = "\t"

// field is the binding's field in Redis. The resource name comes last because it may contain the separator.
func (b Binding) field() string {
	return strings.Join([]string{
		b.Permission.String(), b.Principal, b.Host, OperationName(b.Operation), b.Resource.String(), b.Type.String(), b.Name,
	}, separator)
}

func parseField(field string) (Binding, error) {
	if parts := strings.SplitN(field, separator, 7); len(parts) == 7 {
		b := Binding{Principal: parts[1], Host: parts[2], Pattern: Pattern{Name: parts[6]}}
		// An unknown word leaves a zero, which Validate rejects.
		b.Permission, _ = kmsg.ParseACLPermissionType(parts[0])
		b.Operation, _ = ParseOperation(parts[3])
		b.Resource, _ = kmsg.ParseACLResourceType(parts[4])
		b.Type, _ = kmsg.ParseACLResourcePatternType(parts[5])
		if b.Validate() == nil {
			return b, nil
		}
	}
	return Binding{}, fmt.Errorf("field %.200q is not an ACL", field)
}
