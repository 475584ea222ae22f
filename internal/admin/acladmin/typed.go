package acladmin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Brokers store an ACL for "User:a,User:b" or "User: a" as it is, and it then matches nobody. So commands and the console
// split and trim principals, hosts and topics. Other tools may have stored the literal text.

// maxIntended bounds the ACLs that one typed ACL stands for, since its lists multiply.
const maxIntended = 10_000

// topicNameOrPrefix matches the names that can select a topic.
var topicNameOrPrefix = regexp.MustCompile(`^[a-zA-Z0-9._*-]*$`)

// Parse returns the ACLs that typed ones stand for, with warnings about those that probably match nothing. It refuses
// ACLs that brokers would store but that can never match.
func Parse(typed []acl.Binding) (bindings []acl.Binding, warnings []string, _ error) {
	for _, b := range typed {
		intended, err := Intended(b)
		if err != nil {
			return nil, nil, err
		}
		bindings = append(bindings, intended...)
	}
	for _, b := range bindings {
		if err := check(b); err != nil {
			return nil, nil, err
		}
		warnings = append(warnings, doubts(b)...)
	}
	slices.Sort(warnings)
	return bindings, slices.Compact(warnings), nil
}

// Intended splits the lists in a typed ACL, and removes their padding. It does not validate the result.
func Intended(typed acl.Binding) (list []acl.Binding, _ error) {
	names := []string{typed.Name}
	if typed.Resource == acl.Topic {
		names = units.SplitEach(names, units.SplitList)
	}
	principals := units.SplitEach([]string{typed.Principal}, units.SplitPrincipals)
	hosts := units.SplitEach([]string{typed.Host}, units.SplitList)
	if len(names)*len(principals)*len(hosts) > maxIntended {
		return nil, fmt.Errorf("%d names, %d principals and %d hosts make more than %d ACLs",
			len(names), len(principals), len(hosts), maxIntended)
	}
	b := typed
	for _, b.Name = range names {
		for _, b.Principal = range principals {
			for _, b.Host = range hosts {
				list = append(list, b)
			}
		}
	}
	return list, nil
}

// Warning says why a stored ACL cannot match, or probably matches nothing. It is empty for other ACLs.
func Warning(b acl.Binding) string {
	if acl.OperationsOf(b.Resource) == nil { // a type of resource that only Kafka has
		return ""
	}
	if err := check(b); err != nil {
		return err.Error()
	}
	return strings.Join(doubts(b), "; ")
}

// check returns why an ACL is invalid or can never match.
func check(b acl.Binding) error {
	if err := b.Validate(); err != nil {
		return err
	}
	switch {
	case !units.IsPrincipal(b.Principal):
		return fmt.Errorf("principal %q is not of the form User:name or Group:name", b.Principal)
	case b.Host != acl.Wildcard && !acl.HostRange(b.Host).IsValid():
		return fmt.Errorf("host %q is not an IP address, a CIDR range or *", b.Host)
	case b.Resource == acl.Topic && strings.Contains(b.Name, acl.Wildcard) && !isWildcard(b.Pattern):
		return fmt.Errorf("no topic matches %q: %s", b.Name, usePrefix)
	case b.Resource == acl.Topic && !topicNameOrPrefix.MatchString(b.Name):
		return fmt.Errorf("no topic matches %q: a name has only letters, digits, '.', '_' and '-'", b.Name)
	case b.Operation != acl.All && !slices.Contains(acl.OperationsOf(b.Resource), b.Operation):
		return fmt.Errorf("%s is not an operation on a %s", acl.OperationName(b.Operation), b.Resource)
	}
	return nil
}

const usePrefix = "give a prefix without the *, and the pattern type prefixed"

func isWildcard(p acl.Pattern) bool { return p.Name == acl.Wildcard && p.Type == acl.Literal }

// doubts describes what is probably mistyped in a valid ACL.
func doubts(b acl.Binding) (warnings []string) {
	if warning := units.PrincipalWarning(b.Principal); warning != "" {
		warnings = append(warnings, fmt.Sprintf("principal %q %s", b.Principal, warning))
	}
	if warning := units.NameWarning(b.Name); warning != "" {
		warnings = append(warnings, fmt.Sprintf("%s %q %s", b.Resource, b.Name, warning))
	}
	if strings.Contains(b.Name, acl.Wildcard) && !isWildcard(b.Pattern) {
		warnings = append(warnings, fmt.Sprintf("the * in %s %q is not a wildcard: %s", b.Resource, b.Name, usePrefix))
	}
	return warnings
}
