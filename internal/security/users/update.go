package users

import (
	"context"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/security"
)

// GuardAgainstRewinds postpones sign-ins, checks and new personal passwords while Redis may lack changes that the
// recovery file has. That file is restored only over users that nobody has changed since, so one routine write would
// bring back a deleted user or an old password for good. It must be called before the store is used.
func (s *Store) GuardAgainstRewinds(mayBeRewound func(context.Context) bool) {
	s.mayBeRewound = mayBeRewound
}

var errMayBeRewound = fmt.Errorf("%w: Redis has not been compared with the object store yet", security.ErrUnavailable)

// updateRoutinely is the hash's Update for the writes that GuardAgainstRewinds postpones.
func (s *Store) updateRoutinely(ctx context.Context, change func(fields map[string]string) (map[string]string, error)) error {
	return s.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		// The fields have just been read, so the process has noticed any failover before them.
		if s.mayBeRewound != nil && s.mayBeRewound(ctx) {
			return nil, errMayBeRewound
		}
		return change(fields)
	})
}

func countUsers(fields map[string]string) (count int) {
	for field := range fields {
		if strings.HasPrefix(field, userPrefix) {
			count++
		}
	}
	return count
}

// checkRoom fails if the hash is too large for another account or personal password.
func checkRoom(fields map[string]string) error {
	size := 0
	for _, record := range fields {
		size += len(record)
	}
	if size > maxHashBytes {
		return Refusal(fmt.Sprintf("the users take more than %d MiB: delete some, or let the provider send fewer groups",
			maxHashBytes>>20))
	}
	return nil
}

// Refusal is a request that the store does not grant. Its text is meant for the user who has made it.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// changeUser edits a user's record, if it exists. edit is called again if the record has changed meanwhile.
func (s *Store) changeUser(ctx context.Context, name string, edit func(u *user)) error {
	return s.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		return editRecords(fields, []string{name}, func(_ string, u *user) error {
			edit(u)
			return nil
		})
	})
}

// editRecords returns the fields that edit has changed. It skips the users that do not exist.
func editRecords(fields map[string]string, names []string, edit func(name string, u *user) error) (map[string]string, error) {
	writes := map[string]string{}
	for _, name := range names {
		field := userPrefix + name
		u := decodeUser(fields[field])
		if u == nil {
			continue
		}
		if err := edit(name, u); err != nil {
			return nil, err
		}

		record, err := u.encode()
		if err != nil {
			return nil, err
		}
		if record != fields[field] {
			writes[field] = record
		}
	}
	return writes, nil
}
