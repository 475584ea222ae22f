package aclscmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// aclSelection are the flags that describe ACLs.
type aclSelection struct {
	topics, groups, transactionalIDs []string
	cluster                          bool
	patternType                      string
	principals                       []string // for list
	user                             string   // for list
	allow, deny                      aclSubjects
	operations                       []string
	producer, consumer               bool
}

type aclSubjects struct{ principals, hosts []string }

func (s *aclSelection) define(flags *pflag.FlagSet) {
	flags.StringSliceVar(&s.topics, "topic", nil, "topic `name`, or * for all; repeatable")
	flags.StringArrayVar(&s.groups, "group", nil, "group `name`, or * for all; repeatable")
	flags.StringArrayVar(&s.transactionalIDs, "transactional-id", nil, "transactional `id`, or * for all; repeatable")
	flags.BoolVar(&s.cluster, "cluster", false, "the cluster resource")
	flags.StringVar(&s.patternType, "resource-pattern-type", "literal",
		"`type` of the names: literal or prefixed; for list and remove also any, or match for all ACLs that apply")
	flags.StringArrayVar(&s.principals, "principal", nil, "list only the ACLs that name this `principal`; repeatable")
	flags.StringVar(&s.user, "user", "", "list the ACLs that apply to the user of this `name`, with those of its groups and of User:*")
	for verb, subjects := range map[string]*aclSubjects{"allow": &s.allow, "deny": &s.deny} {
		flags.StringArrayVar(&subjects.principals, verb+"-principal", nil,
			"`User:name` or Group:name to "+verb+", or User:* for all; repeatable")
		flags.StringArrayVar(&subjects.hosts, verb+"-host", nil,
			"IP `address` or CIDR range of --"+verb+"-principal; repeatable (default *)")
	}
	flags.StringSliceVar(&s.operations, "operation", nil, "`names` of operations: read, write, create, delete, "+
		"alter, describe, describe-configs, alter-configs, cluster-action, idempotent-write (default all)")
	flags.BoolVar(&s.producer, "producer", false,
		"write, describe and create on the topics; write and describe on transactional ids")
	flags.BoolVar(&s.consumer, "consumer", false, "read and describe on the topics; read on the groups")
}

func (s *aclSelection) namesRules() bool {
	return s.producer || s.consumer ||
		len(slices.Concat(s.allow.principals, s.allow.hosts, s.deny.principals, s.deny.hosts, s.operations)) > 0
}

func (s *aclSelection) patterns() (list []acl.Pattern, err error) {
	patternType, err := kmsg.ParseACLResourcePatternType(s.patternType)
	if err != nil {
		return nil, fmt.Errorf("--resource-pattern-type must be literal, prefixed, any or match, not %q", s.patternType)
	}
	for resource, names := range [][]string{acl.Topic: s.topics, acl.Group: s.groups,
		acl.TransactionalID: s.transactionalIDs} {
		for _, name := range names {
			list = append(list, acl.Pattern{Resource: acl.ResourceType(resource), Type: patternType, Name: name})
		}
	}
	if s.cluster {
		list = append(list, acl.Pattern{Resource: acl.Cluster, Type: acl.Literal, Name: acl.ClusterName})
	}
	return list, nil
}

// resourceFilters select the ACLs of the patterns and of --principal. Either may be absent.
func (s *aclSelection) resourceFilters(patterns []acl.Pattern) (filters []acl.Filter) {
	if len(patterns) == 0 {
		patterns = []acl.Pattern{{Resource: kmsg.ACLResourceTypeAny, Type: kmsg.ACLResourcePatternTypeAny}}
	}
	for _, p := range patterns {
		f := acl.Filter{ResourceType: p.Resource, ResourcePatternType: p.Type, Operation: kmsg.ACLOperationAny,
			PermissionType: kmsg.ACLPermissionTypeAny}
		if p.Resource != kmsg.ACLResourceTypeAny {
			f.ResourceName = &p.Name
		}
		if len(s.principals) == 0 {
			filters = append(filters, f)
		}
		for _, principal := range s.principals {
			f.Principal = &principal
			filters = append(filters, f)
		}
	}
	return filters
}

func exactFilters(bindings []acl.Binding) (filters []acl.Filter) {
	for _, b := range bindings {
		filters = append(filters, acl.Filter{
			ResourceType: b.Resource, ResourceName: &b.Name, ResourcePatternType: b.Type,
			Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	return filters
}

// bindings combines every pattern with every operation, principal and host.
func (s *aclSelection) bindings(patterns []acl.Pattern) (list []acl.Binding, err error) {
	switch role := s.producer || s.consumer; {
	case len(s.allow.principals)+len(s.deny.principals) == 0:
		return nil, errors.New("name a principal with --allow-principal or --deny-principal")
	case s.allow.lacksPrincipal() || s.deny.lacksPrincipal():
		return nil, errors.New("--allow-host needs --allow-principal, and --deny-host needs --deny-principal")
	case role && len(s.operations)+len(s.deny.principals) > 0:
		return nil, errors.New("--producer and --consumer cannot be combined with --operation or --deny-principal")
	case role && len(s.topics) == 0, s.consumer && len(s.groups) == 0:
		return nil, errors.New("--producer needs --topic, and --consumer needs --topic and --group")
	}
	for _, p := range patterns {
		operations, err := s.operationsOn(p.Resource)
		if err != nil {
			return nil, err
		}
		for _, op := range operations {
			list = append(list, s.allow.expand(acl.Binding{Pattern: p, Operation: op, Permission: acl.Allow})...)
			list = append(list, s.deny.expand(acl.Binding{Pattern: p, Operation: op, Permission: acl.Deny})...)
		}
	}
	return list, nil
}

func (s aclSubjects) lacksPrincipal() bool { return len(s.hosts) > 0 && len(s.principals) == 0 }

func (s aclSubjects) expand(b acl.Binding) (list []acl.Binding) {
	if len(s.hosts) == 0 {
		s.hosts = []string{acl.Wildcard}
	}
	for _, b.Principal = range s.principals {
		for _, b.Host = range s.hosts {
			list = append(list, b)
		}
	}
	return list
}

var (
	producerOperations = map[acl.ResourceType][]acl.Operation{acl.Topic: {acl.Write, acl.Describe, acl.Create},
		acl.TransactionalID: {acl.Write, acl.Describe}}
	consumerOperations = map[acl.ResourceType][]acl.Operation{acl.Topic: {acl.Read, acl.Describe},
		acl.Group: {acl.Read}}
)

func (s *aclSelection) operationsOn(t acl.ResourceType) (list []acl.Operation, err error) {
	if s.producer {
		list = append(list, producerOperations[t]...)
	}
	if s.consumer {
		list = append(list, consumerOperations[t]...)
	}
	for _, name := range units.SplitEach(s.operations, units.SplitList) {
		op, err := acl.ParseOperation(name)
		if err != nil || op == kmsg.ACLOperationAny {
			return nil, fmt.Errorf("unknown --operation %q", name)
		}
		list = append(list, op)
	}
	switch {
	case len(list) > 0:
		return list, nil
	case s.producer || s.consumer:
		return nil, fmt.Errorf("--producer or --consumer has no operation on a %s", t)
	case s.operations != nil: // an empty variable in a script must not grant everything
		return nil, errors.New("--operation is empty")
	}
	return []acl.Operation{acl.All}, nil
}
