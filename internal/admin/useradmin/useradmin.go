// Package useradmin creates, changes, deletes and lists users, in Redis or through a broker.
package useradmin

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/security/users"
)

// Directory is where users are stored: a *users.Store or a Broker.
type Directory interface {
	// List returns each user's credentials.
	List(ctx context.Context) (map[string][]users.Parameters, error)
	// Apply stores changes and returns, by user, why some were rejected.
	Apply(ctx context.Context, changes []users.Change) (rejected map[string]error, err error)
}

// Errors of the operations.
var (
	ErrExists  = errors.New("the user already exists")
	ErrUnknown = errors.New("the user does not exist")
)

// User describes a user without its secrets.
type User struct {
	Name        string       `json:"name"`
	Credentials []Credential `json:"credentials"`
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
		u := User{Name: name}
		for _, p := range all[name] {
			u.Credentials = append(u.Credentials, Credential{p.Mechanism.String(), p.Iterations})
		}
		list = append(list, u)
	}
	return list, err
}

// Create adds a user with the given credentials.
func Create(ctx context.Context, d Directory, name string, credentials []users.Change) error {
	all, err := d.List(ctx)
	if err != nil {
		return err
	}
	if all[name] != nil {
		return ErrExists
	}
	return apply(ctx, d, name, credentials)
}

// Replace sets a user's credentials and deletes its others, so that no old password stays valid. Without credentials it
// deletes the user.
func Replace(ctx context.Context, d Directory, name string, credentials []users.Change) error {
	all, err := d.List(ctx)
	if err != nil {
		return err
	}
	if all[name] == nil {
		return ErrUnknown
	}
	changes := slices.Clone(credentials)
	for _, old := range all[name] {
		if !slices.ContainsFunc(credentials, func(c users.Change) bool { return c.Mechanism == old.Mechanism }) {
			changes = append(changes, users.Change{User: name, Parameters: old, Delete: true})
		}
	}
	return apply(ctx, d, name, changes)
}

func apply(ctx context.Context, d Directory, name string, changes []users.Change) error {
	rejected, err := d.Apply(ctx, changes)
	return errors.Join(err, rejected[name])
}
