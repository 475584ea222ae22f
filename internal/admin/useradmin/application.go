package useradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/acladmin"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/users"
)

// Application is a user with the rights that its clients need. A name that ends in * stands for all that begin so.
type Application struct {
	Name        string
	Write, Read []string // topics
	// Groups and TransactionalIDs default to the application's name, and to all names that begin with it and a dash.
	Groups, TransactionalIDs []string
}

// ACLs returns the application's rights, with warnings about those that probably match nothing. They do not include the
// creation of topics.
func (a Application) ACLs() (_ []acl.Binding, warnings []string, _ error) {
	if err := users.CheckName(a.Name); err != nil {
		return nil, nil, err
	}
	principal := units.UserPrefix + a.Name
	if parts := units.SplitPrincipals(principal); len(parts) != 1 || parts[0] != principal || strings.Contains(a.Name, "*") {
		return nil, nil, errors.New("an application's name must have no commas, semicolons or asterisks")
	}
	if len(a.Write)+len(a.Read) == 0 {
		return nil, nil, errors.New("name the topics that it may use, with --write or --read")
	}

	groups := a.Groups
	if len(groups) == 0 && len(a.Read) > 0 {
		groups = a.ownNames()
	}
	transactionalIDs := a.TransactionalIDs
	if len(transactionalIDs) == 0 && len(a.Write) > 0 {
		transactionalIDs = a.ownNames()
	}

	var bindings []acl.Binding
	allow := func(op acl.Operation, resource acl.ResourceType, names []string) {
		for _, name := range names {
			bindings = append(bindings, acl.Binding{
				Pattern: patternOf(resource, name), Principal: principal, Host: acl.Wildcard, Operation: op, Permission: acl.Allow,
			})
		}
	}
	allow(acl.Write, acl.Topic, a.Write)
	allow(acl.Read, acl.Topic, a.Read)
	allow(acl.DescribeConfigs, acl.Topic, a.Topics()) // Many clients ask, and would fill the audit log with refusals.
	allow(acl.Read, acl.Group, groups)
	allow(acl.Write, acl.TransactionalID, transactionalIDs)
	return acladmin.Parse(bindings)
}

// Topics returns those that the application writes or reads, in order.
func (a Application) Topics() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Write, a.Read))))
}

// ownNames does not give the application shop the groups of the application shopping.
func (a Application) ownNames() []string { return []string{a.Name, a.Name + "-*"} }

func patternOf(resource acl.ResourceType, name string) acl.Pattern {
	if prefix, ok := strings.CutSuffix(name, acl.Wildcard); ok && prefix != "" {
		return acl.Pattern{Resource: resource, Type: acl.Prefixed, Name: prefix}
	}
	return acl.Pattern{Resource: resource, Type: acl.Literal, Name: name}
}

// ErrMayExist means that the request to create an application's user has failed, and may have taken effect.
var ErrMayExist = errors.New("the user may exist: check with 'korvet users list', and delete it before you try again")

// CreateApplication adds a user and its ACLs, and returns all ACLs that name it. It treats others that
// exist already as Create does.
//
// The user comes last, so that the operation can be repeated after any failure that leaves it out.
func CreateApplication(
	ctx context.Context, b Broker, name, password string, bindings []acl.Binding, choice Choice, warn func(string),
) ([]acl.Binding, error) {
	credentials, err := users.SetDefaultPassword(name, password)
	if err != nil {
		return nil, err
	}
	err = checkCreation(ctx, b, name, choice, bindings)
	if errors.Is(err, ErrExists) {
		return nil, fmt.Errorf("%w: change its rights with 'korvet acls add'", err)
	}
	if err != nil {
		return nil, err
	}
	if err := choice.apply(ctx, b, name); err != nil {
		return nil, err
	}

	_, err = acladmin.Create(ctx, b.Client, bindings)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, fmt.Errorf("%w; without ACLs every user may do everything, so 'korvet users create' is enough", err)
	}
	if err != nil {
		return nil, err
	}
	all, err := b.ACLs(ctx, acl.Everything())
	if err != nil {
		return nil, err
	}

	if err := apply(ctx, b, name, credentials); err != nil {
		return nil, errors.Join(err, ErrMayExist)
	}
	for _, other := range rivals(bindings, all) {
		warn(fmt.Sprintf("%s and %s can use some of the same groups or transactional ids, and so disturb each other: "+
			"narrow their ACLs with 'korvet acls'", bindings[0].Principal, other))
	}
	return slices.DeleteFunc(all, func(b acl.Binding) bool { return b.Principal != units.UserPrefix+name }), nil
}

// rivals returns the other principals that may use one of the groups or transactional ids of some ACLs, as the
// application shop may use those of shop-eu.
func rivals(own, all []acl.Binding) (principals []string) {
	covers := func(a, b acl.Pattern) bool {
		return a.Resource == b.Resource && (a.Name == b.Name || (a.Type == acl.Prefixed && strings.HasPrefix(b.Name, a.Name)))
	}
	for _, theirs := range all {
		for _, ours := range own {
			competes := theirs.Resource != acl.Topic && theirs.Permission == acl.Allow && theirs.Operation == ours.Operation
			overlaps := covers(ours.Pattern, theirs.Pattern) || covers(theirs.Pattern, ours.Pattern)
			if competes && overlaps && theirs.Principal != ours.Principal {
				principals = append(principals, theirs.Principal)
			}
		}
	}
	slices.Sort(principals)
	return slices.Compact(principals)
}
