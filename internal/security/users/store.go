package users

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// maxUsers and maxHashBytes bound the hash, which every broker reloads after a change. Only accounts and personal
	// passwords can reach the second limit.
	maxUsers     = 10_000
	maxHashBytes = 48 << 20
	// propagationDelay is a little more than the interval at which brokers poll the hash.
	propagationDelay = 1100 * time.Millisecond
)

// Reasons for which Apply rejects a change, besides those of Change.Validate.
var (
	ErrNotFound      = errors.New("no such credential")
	ErrTooMany       = fmt.Errorf("there may be at most %d users", maxUsers)
	ErrLastSuperUser = errors.New("the last super user cannot be deleted: " +
		"first create another user that korvet.broker.super-users names, or remove this one from that setting")
	ErrHasAccount = errors.New("the user signs in through the provider, and can create personal passwords in the console")
)

// Store holds the users of a cluster. It is safe for concurrent use. Logins use only its in-memory copy.
type Store struct {
	hash *metadata.CachedHash[*snapshot]
	now  func() time.Time
	// hashing limits concurrent password derivations, so that anonymous clients cannot occupy every processor.
	hashing chan struct{}

	superUsers []string
	// mayBeRewound is set by GuardAgainstRewinds.
	mayBeRewound func(context.Context) bool
}

// NewStore returns a store for the hash that o names. Logins are unavailable unless Run keeps it current.
func NewStore(client rueidis.Client, o metadata.HashOptions) *Store {
	if o.Now == nil {
		o.Now = time.Now
	}
	last := &snapshot{}
	decode := func(fields map[string]string) (*snapshot, error) { // The hash makes one call at a time.
		last = newSnapshot(fields, last, o.Log)
		return last, nil
	}
	return &Store{hash: metadata.NewCachedHash(client, o, decode), now: o.Now, hashing: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4))}
}

// ProtectSuperUsers makes Apply keep at least one of these users, and of those from earlier calls. It must be called
// before the store is used.
func (s *Store) ProtectSuperUsers(names []string) { s.superUsers = append(s.superUsers, names...) }

// Run keeps the in-memory copy current until ctx ends.
func (s *Store) Run(ctx context.Context) { s.hash.Run(ctx) }

// Description is a user without its secrets.
type Description struct {
	Credentials []Parameters // ordered by mechanism
	SignOn      *SignOn      // nil unless the user signs in through the provider
}

// SignOn describes a user of the provider.
type SignOn struct {
	// IsActive is false if the provider has refused the user, or has not confirmed it lately.
	IsActive bool     `json:"active"`
	Groups   []string `json:"groups"` // as of the last confirmation
}

// List reads all users from Redis.
func (s *Store) List(ctx context.Context) (map[string]*Description, error) {
	if err := s.hash.Refresh(ctx); err != nil {
		return nil, err
	}
	snap, err := s.hash.Get()
	if snap == nil {
		return nil, fmt.Errorf("list users: %w", err)
	}

	all := make(map[string]*Description, len(snap.users))
	for name, u := range snap.users {
		d := &Description{}
		for _, c := range u.Credentials {
			d.Credentials = append(d.Credentials, c.Parameters)
		}
		slices.SortFunc(d.Credentials, func(a, b Parameters) int { return cmp.Compare(a.Mechanism, b.Mechanism) })
		if u.Account != nil {
			d.SignOn = &SignOn{u.Account.isActive(s.now()), append([]string{}, u.Account.Groups...)}
		}
		all[name] = d
	}
	return all, nil
}

// Apply stores changes in one atomic write. If it rejects a change, it skips all changes of that user and returns the reason
// under the user's name. After an error the outcome is unknown.
func (s *Store) Apply(ctx context.Context, changes []Change) (rejected map[string]error, err error) {
	byUser := map[string][]Change{}
	for _, c := range changes {
		byUser[c.User] = append(byUser[c.User], c)
	}
	err = s.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		rejected = map[string]error{}
		writes := map[string]string{}
		count := countUsers(fields)
		for name, changes := range byUser {
			before := fields[userPrefix+name]
			after, err := changeRecord(before, changes)
			if err == nil && before == "" {
				count++
				if count > maxUsers {
					err = ErrTooMany
				}
			}
			if err != nil {
				rejected[name] = err
				continue
			}
			writes[userPrefix+name] = after
		}

		for _, name := range s.keepSuperUser(fields, writes) {
			rejected[name] = ErrLastSuperUser
			delete(writes, userPrefix+name)
		}
		if len(writes) > 0 && fields[secretField] == "" {
			writes[secretField] = newSecret()
		}
		return writes, nil
	})
	return rejected, err
}

// keepSuperUser returns the super users that writes delete, if none would be left. Users of the provider do not count,
// because they cannot log in while it is down.
//
// Otherwise it adds the unchanged
// record of a remaining one to writes. An update fails if one of its fields has changed, so two concurrent deletions
// cannot each count on the other's user.
func (s *Store) keepSuperUser(fields, writes map[string]string) (refused []string) {
	var deleted []string
	var remaining, remainingRecord string
	for _, name := range s.superUsers {
		if u := decodeUser(fields[userPrefix+name]); u != nil && u.Account != nil {
			continue
		}

		record, isWritten := writes[userPrefix+name]
		if !isWritten {
			record = fields[userPrefix+name]
		}

		if record != "" {
			remaining, remainingRecord = name, record
		} else if isWritten {
			deleted = append(deleted, name)
		}
	}

	if remaining == "" {
		return deleted
	}
	if len(deleted) > 0 {
		writes[userPrefix+remaining] = remainingRecord
	}
	return nil
}

func newSecret() string { return rand.Text() + rand.Text() }

// changeRecord returns a user's new record, which is empty if no credential is left.
func changeRecord(record string, changes []Change) (string, error) {
	u := cmp.Or(decodeUser(record), &user{ID: rand.Text()})
	for _, c := range changes {
		if err := c.Validate(); err != nil {
			return "", err
		}
		if u.Account != nil && !c.Delete {
			return "", ErrHasAccount
		}

		before := len(u.Credentials)
		u.Credentials = slices.DeleteFunc(u.Credentials, func(old Credential) bool { return old.Mechanism == c.Mechanism })
		if !c.Delete {
			u.Credentials = slices.Insert(u.Credentials, 0, c.credential())
			u.Passwords = nil // Whoever knew the old password may have created them.
		} else if len(u.Credentials) == before {
			return "", ErrNotFound
		}
	}
	if len(u.Credentials) == 0 {
		return "", nil
	}
	return u.encode()
}

// AwaitPropagation waits until other processes have normally seen earlier changes. A login cannot ask Redis for a new user,
// and clients treat a failed one as fatal.
func (s *Store) AwaitPropagation(ctx context.Context) {
	wait.Sleep(ctx, propagationDelay)
}
