// Package useradmin creates, changes, deletes and lists users, in Redis or through a broker.
package useradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/users"
)

// Directory is where users and their ACLs are stored: Redis or a Broker.
type Directory interface {
	// List returns all users by name.
	List(ctx context.Context) (map[string]*users.Description, error)
	// Apply stores changes and returns, by user, why some were rejected.
	Apply(ctx context.Context, changes []users.Change) (rejected map[string]error, err error)
	// ACLs returns those that match a filter. There are none if a broker says that ACLs are off.
	ACLs(ctx context.Context, f acl.Filter) ([]acl.Binding, error)
	// DeleteACLs deletes those that match a filter.
	DeleteACLs(ctx context.Context, f acl.Filter) error
}

// Errors of the operations.
var (
	ErrExists  = errors.New("the user already exists")
	ErrUnknown = errors.New("the user does not exist")
)

// User describes a user without its secrets.
type User struct {
	Name        string       `json:"name"`
	Credentials []Credential `json:"credentials"` // none for a user of the provider
	// SignOn is set for a user who signs in through the provider.
	SignOn *users.SignOn `json:"single_sign_on,omitempty"`
}

// Principal returns the user with its groups.
func (u User) Principal() security.Principal {
	if u.SignOn == nil {
		return security.User(u.Name)
	}
	return security.User(u.Name).InGroups(u.SignOn.Groups)
}

// Credential describes one verifier.
type Credential struct {
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

// List returns all users, ordered by name.
func List(ctx context.Context, d Directory) ([]User, error) {
	all, err := d.List(ctx)
	list := []User{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		u := User{Name: name, Credentials: []Credential{}, SignOn: all[name].SignOn}
		for _, p := range all[name].Credentials {
			if u.SignOn == nil {
				u.Credentials = append(u.Credentials, Credential{p.Mechanism.String(), p.Iterations})
			}
		}
		list = append(list, u)
	}
	return list, err
}

// PrincipalOf returns a user with the groups that the provider has last named for it. A name that is not stored, such as
// that of a token or a certificate, has no known groups.
func PrincipalOf(ctx context.Context, d Directory, name string) (security.Principal, error) {
	all, err := d.List(ctx)
	u := User{Name: name}
	if all[name] != nil {
		u.SignOn = all[name].SignOn
	}
	return u.Principal(), err
}

// CheckCreation returns the error with which Create would refuse a user.
func CheckCreation(ctx context.Context, d Directory, name string, choice Choice) error {
	return checkCreation(ctx, d, name, choice, nil)
}

// checkCreation does not count the intended ACLs as inherited.
func checkCreation(ctx context.Context, d Directory, name string, choice Choice, intended []acl.Binding) error {
	all, err := d.List(ctx)
	if err != nil {
		return err
	}
	if all[name] != nil {
		return ErrExists
	}
	return choice.check(ctx, d, name, intended)
}

// Create adds a user with the given credentials. It fails with a *GrantsError if the user would inherit rights unasked.
func Create(ctx context.Context, d Directory, name string, credentials []users.Change, choice Choice) error {
	if err := CheckCreation(ctx, d, name, choice); err != nil {
		return err
	}
	if err := choice.apply(ctx, d, name); err != nil {
		return err
	}
	return apply(ctx, d, name, credentials)
}

// Replace sets a user's credentials and deletes its others, so that no old password stays valid.
func Replace(ctx context.Context, d Directory, name string, credentials []users.Change) error {
	old, err := describe(ctx, d, name)
	if err != nil {
		return err
	}
	return replace(ctx, d, name, old, credentials)
}

// Delete deletes a user. Its ACLs stay unless they are chosen to go. A user of the provider needs that choice, because
// nobody can be asked when the next person with the name signs in; the error then is a *GrantsError.
func Delete(ctx context.Context, d Directory, name string, choice Choice) error {
	old, err := describe(ctx, d, name)
	if err != nil {
		return err
	}
	if old.SignOn != nil {
		if err := choice.check(ctx, d, name, nil); err != nil {
			return err
		}
	}

	// The user goes first, since the last super user is refused.
	if err := replace(ctx, d, name, old, nil); err != nil {
		return err
	}
	if err := choice.apply(ctx, d, name); err != nil {
		return fmt.Errorf("the user is deleted, but its ACLs may be left: %w", err)
	}
	return nil
}

func describe(ctx context.Context, d Directory, name string) (*users.Description, error) {
	all, err := d.List(ctx)
	if err == nil && all[name] == nil {
		return nil, ErrUnknown
	}
	return all[name], err
}

func replace(ctx context.Context, d Directory, name string, old *users.Description, credentials []users.Change) error {
	changes := slices.Clone(credentials)
	for _, p := range old.Credentials {
		if !slices.ContainsFunc(credentials, func(c users.Change) bool { return c.Mechanism == p.Mechanism }) {
			changes = append(changes, users.Change{User: name, Parameters: p, Delete: true})
		}
	}
	return apply(ctx, d, name, changes)
}

func apply(ctx context.Context, d Directory, name string, changes []users.Change) error {
	rejected, err := d.Apply(ctx, changes)
	return errors.Join(err, rejected[name])
}
