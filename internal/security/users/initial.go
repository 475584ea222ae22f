package users

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Initial holds the users with which a cluster begins, by name. It has verifiers and no password, so a broker that
// keeps it in a file cannot log in as one of them.
type Initial map[string][]Credential

// NewInitial returns one user with a verifier for each mechanism.
func NewInitial(name, password string) (Initial, error) {
	changes, err := SetDefaultPassword(name, password)
	if err != nil {
		return nil, err
	}

	initial := Initial{}
	for _, c := range changes {
		initial[name] = append(initial[name], c.credential())
	}
	return initial, nil
}

// SetDefaultPassword returns the changes that set a password for each mechanism.
func SetDefaultPassword(name, password string) (changes []Change, _ error) {
	for _, m := range []Mechanism{SHA256, SHA512} {
		c, err := SetPassword(name, password, Parameters{Mechanism: m, Iterations: MinIterations})
		if err != nil {
			return nil, err
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// ParseInitial reads the JSON form of Initial. Its errors do not quote the data, which may be a misplaced password.
func ParseInitial(data []byte) (Initial, error) {
	var initial Initial
	if json.Unmarshal(data, &initial) != nil || len(initial) == 0 {
		return nil, errors.New("it is not a list of users as korvet init writes it")
	}
	if len(initial) > maxUsers {
		return nil, ErrTooMany
	}

	for _, name := range initial.Names() {
		if err := CheckName(name); err != nil {
			return nil, err
		}
		if !usable(initial[name]) {
			return nil, fmt.Errorf("the verifiers of the user %q are damaged", name)
		}
	}
	return initial, nil
}

// Names returns the users in order.
func (i Initial) Names() []string { return slices.Sorted(maps.Keys(i)) }

// CreateInitial stores the users if the cluster has never had one, and reports whether it did. The hash keeps its secret
// when the last user is deleted, so a restart brings back neither a deleted user nor an old password.
func (s *Store) CreateInitial(ctx context.Context, initial Initial) (created bool, err error) {
	err = s.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		created = fields[secretField] == ""
		if !created {
			return nil, nil
		}

		writes := map[string]string{secretField: newSecret()}
		for name, credentials := range initial {
			u := &user{ID: rand.Text(), Credentials: credentials}
			record, err := u.encode()
			if err != nil {
				return nil, err
			}
			writes[userPrefix+name] = record
		}
		return writes, nil
	})
	return created && err == nil, err
}
