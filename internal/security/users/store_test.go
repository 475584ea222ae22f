package users

import (
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// fixture is a hash of users, of which ann and bob are super users. It also has a super user without a password.
type fixture struct {
	t     *testing.T
	redis *redistest.Server
	now   time.Time
}

func newFixture(t *testing.T) *fixture {
	return &fixture{t: t, redis: redistest.Start(t), now: time.Unix(1_800_000_000, 0)}
}

func (f *fixture) open() *Store {
	s := NewStore(f.redis.Client(), metadata.HashOptions{
		Key: "users", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return f.now },
	})
	s.ProtectSuperUsers([]string{"ann", "bob", "CN=ops"})
	return s
}

func (f *fixture) creation(name string) Change {
	change, err := SetPassword(name, "secret", Parameters{SHA256, MinIterations})
	if err != nil {
		f.t.Fatal(err)
	}
	return change
}

func deletion(name string) Change {
	return Change{User: name, Parameters: Parameters{Mechanism: SHA256}, Delete: true}
}

// apply returns the reasons for the rejected changes.
func (f *fixture) apply(s *Store, changes ...Change) (reasons error) {
	rejected, err := s.Apply(f.t.Context(), changes)
	if err != nil {
		f.t.Error(err)
	}
	for _, reason := range rejected {
		reasons = errors.Join(reasons, reason)
	}
	return reasons
}

func TestTheLastSuperUserCannotBeDeleted(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	for i, step := range []struct {
		changes []Change
		want    error
	}{
		{[]Change{f.creation("ann"), f.creation("bob"), f.creation("cy")}, nil},
		{[]Change{deletion("ann"), deletion("bob")}, ErrLastSuperUser},
		{[]Change{deletion("ann"), deletion("cy")}, nil},
		{[]Change{deletion("bob")}, ErrLastSuperUser},
		{[]Change{f.creation("bob")}, nil},
		{[]Change{deletion("bob"), f.creation("ann")}, nil},
	} {
		if got := f.apply(s, step.changes...); !errors.Is(got, step.want) {
			t.Fatalf("step %d: got %v, want %v", i, got, step.want)
		}
	}
}

func TestConcurrentDeletionsLeaveASuperUser(t *testing.T) {
	f := newFixture(t)
	first, second := f.open(), f.open()
	both := []Change{f.creation("ann"), f.creation("bob")}

	for range 20 {
		_ = f.apply(first, both...)
		var deleting sync.WaitGroup
		deleting.Go(func() { _ = f.apply(first, deletion("ann")) })
		deleting.Go(func() { _ = f.apply(second, deletion("bob")) })
		deleting.Wait()

		if left, err := first.List(t.Context()); len(left) != 1 || err != nil {
			t.Fatalf("the users are %v: %v", left, err)
		}
	}
}

func TestATokenCannotBeRenewedForEver(t *testing.T) {
	const lifetime = time.Hour
	f := newFixture(t)
	s := f.open()
	_ = f.apply(s, f.creation("ann"))
	id, err := s.CheckPassword(t.Context(), "ann", "secret")
	if err != nil {
		t.Fatal(err)
	}

	for age := time.Duration(0); ; age += lifetime / 2 {
		token, err := id.IssueToken(lifetime)
		if (err != nil) != (age > maxRenewal) {
			t.Fatalf("a renewal after %v: %v", age, err)
		}
		if err != nil {
			return
		}

		f.now = f.now.Add(lifetime / 2)
		if err := s.hash.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		id, err = s.CheckToken(token)
		if err != nil {
			t.Fatal(err)
		}
	}
}
