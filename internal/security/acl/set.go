package acl

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/security"
)

// set is an immutable index of all ACLs. A decision takes a few map lookups and one for each of the caller's groups,
// however many ACLs there are.
type set struct {
	bindings []Binding
	byUser   map[string]*index // by user name or wildcard
	byGroup  map[string]*index
	patterns index // of all principals, without rules
}

// index finds the rules that apply to a resource.
type index struct {
	rules         map[Pattern][]rule
	prefixLengths []int // ascending
}

type rule struct {
	hosts     netip.Prefix
	anyHost   bool
	operation Operation
	deny      bool
}

// decodeSet fails if any field is unreadable, because that field may be a denial.
func decodeSet(fields map[string]string) (*set, error) {
	s := &set{bindings: make([]Binding, 0, len(fields)), byUser: map[string]*index{}, byGroup: map[string]*index{}}
	for field := range fields {
		b, err := parseField(field)
		if err != nil {
			return nil, err
		}
		s.bindings = append(s.bindings, b)
		s.patterns.add(b.Pattern)
		if user, isUser := strings.CutPrefix(b.Principal, userPrefix); isUser {
			addRule(s.byUser, user, b)
		}
		if group, isGroup := strings.CutPrefix(b.Principal, groupPrefix); isGroup {
			addRule(s.byGroup, group, b)
		}
	}
	return s, nil
}

func addRule(indexes map[string]*index, name string, b Binding) {
	if indexes[name] == nil {
		indexes[name] = &index{}
	}
	indexes[name].add(b.Pattern, ruleOf(b))
}

func ruleOf(b Binding) rule {
	r := rule{anyHost: b.Host == Wildcard, operation: b.Operation, deny: b.Permission == Deny}
	if !r.anyHost {
		r.hosts = HostRange(b.Host)
	}
	return r
}

func (x *index) add(p Pattern, rules ...rule) {
	if x.rules == nil {
		x.rules = map[Pattern][]rule{}
	}
	x.rules[p] = append(x.rules[p], rules...)
	if at, known := slices.BinarySearch(x.prefixLengths, len(p.Name)); p.Type == Prefixed && !known {
		x.prefixLengths = slices.Insert(x.prefixLengths, at, len(p.Name))
	}
}

// visit calls f for each pattern that covers all resources of target. x may be nil.
func (x *index) visit(target Pattern, f func([]rule)) {
	if x == nil {
		return
	}
	try := func(t PatternType, name string) {
		if rules, ok := x.rules[Pattern{target.Resource, t, name}]; ok {
			f(rules)
		}
	}
	try(Literal, Wildcard)
	if target.Type == Literal && target.Name != Wildcard {
		try(Literal, target.Name)
	}
	for _, n := range x.prefixLengths {
		if n > len(target.Name) {
			break
		}
		try(Prefixed, target.Name[:n])
	}
}

func (r *rule) applies(op Operation, from netip.Addr) bool {
	if !r.anyHost && !r.hosts.Contains(from.WithZone("")) {
		return false
	}
	switch r.operation {
	case op, All:
		return true
	case Read, Write, Delete, Alter:
		return !r.deny && op == Describe
	case AlterConfigs:
		return !r.deny && op == DescribeConfigs
	}
	return false
}

// indexesOf returns the indexes of the principals that stand for a caller. Those without ACLs are nil.
func (s *set) indexesOf(c security.Caller) iter.Seq[*index] {
	return func(yield func(*index) bool) {
		if !yield(s.byUser[c.Principal.Name()]) || !yield(s.byUser[Wildcard]) {
			return
		}
		for group := range c.Principal.Groups() {
			if !yield(s.byGroup[group]) {
				return
			}
		}
	}
}

// allows reports whether an ACL allows the operation and none denies it.
func (s *set) allows(c security.Caller, op Operation, target Pattern) bool {
	var allowed, denied bool
	for x := range s.indexesOf(c) {
		x.visit(target, func(rules []rule) {
			for i := range rules {
				if r := &rules[i]; r.applies(op, c.Address) {
					allowed, denied = allowed || !r.deny, denied || r.deny
				}
			}
		})
	}
	return allowed && !denied
}

// allowsAny reports whether the operation is allowed on at least one resource of a type, existing or not.
func (s *set) allowsAny(c security.Caller, op Operation, t ResourceType) bool {
	for x := range s.indexesOf(c) {
		if x == nil {
			continue
		}
		for p := range x.rules {
			if p.Resource == t && s.allows(c, op, p) {
				return true
			}
		}
	}
	return false
}

// protects reports whether any principal has an ACL for the resource.
func (s *set) protects(target Pattern) (found bool) {
	s.patterns.visit(target, func([]rule) { found = true })
	return found
}
