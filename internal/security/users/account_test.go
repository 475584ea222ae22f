package users

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/security"
)

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// pass lets time go by, and brings the stores up to date.
func (f *fixture) pass(d time.Duration, stores ...*Store) {
	f.now = f.now.Add(d)
	for _, s := range stores {
		f.check(s.hash.Refresh(f.t.Context()))
	}
}

func accountOf(name, token string, groups ...string) Account {
	return Account{Issuer: "issuer", Subject: "id of " + name, Groups: groups, RefreshToken: token}
}

func (f *fixture) signIn(s *Store, name, token string, groups ...string) (session string) {
	f.t.Helper()
	session, _, err := s.SignIn(f.t.Context(), name, accountOf(name, token, groups...), time.Hour)
	f.check(err)
	return session
}

func (f *fixture) createPassword(s *Store, name string, lifetime time.Duration) (Password, string) {
	f.t.Helper()
	p, secret, err := s.CreatePassword(f.t.Context(), name, "test", lifetime)
	f.check(err)
	return p, secret
}

func (f *fixture) claim(s *Store, offline map[string]bool) []Check {
	f.t.Helper()
	checks, err := s.ClaimChecks(f.t.Context(), Schedule{Since: f.now.Truncate(5 * time.Minute), Offline: offline, Limit: 10})
	f.check(err)
	return checks
}

func (f *fixture) admits(s *Store, name, password string) bool {
	_, err := s.CheckPassword(f.t.Context(), name, password)
	if _, isRefused := errors.AsType[*security.LoginError](err); !isRefused {
		f.check(err)
	}
	return err == nil
}

func TestAPersonalPasswordEndsWithAllThatItHasStarted(t *testing.T) {
	for name, end := range map[string]func(*fixture, *Store, Password){
		"expiry": func(f *fixture, s *Store, _ Password) { f.pass(time.Minute, s) },
		"revocation with Redis full": func(f *fixture, s *Store, p Password) {
			f.redis.Do("CONFIG", "SET", "maxmemory", "1")
			_, err := s.RevokePassword(f.t.Context(), "cy", p.ID)
			f.check(err)
		},
		"a new password of the user": func(f *fixture, s *Store, _ Password) { f.check(f.apply(s, f.creation("cy"))) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			s := f.open()
			f.check(f.apply(s, f.creation("cy")))
			p, secret := f.createPassword(s, "cy", time.Minute)
			id, err := s.CheckPassword(t.Context(), "cy", secret)
			f.check(err)
			token, err := id.IssueToken(time.Hour)
			f.check(err)
			if _, err := s.CheckToken(token); err != nil || id.Revoked() || id.StartSession != nil {
				t.Fatalf("before the end: %+v, %v", id, err)
			}

			end(f, s, p)
			_, err = s.CheckToken(token)
			standing, _ := s.Standing("cy", p.ID)
			if f.admits(s, "cy", secret) || err == nil || !id.Revoked() || standing.HasAccess {
				t.Errorf("something goes on: token %v, connection revoked %v, keys %v", err, id.Revoked(), standing.HasAccess)
			}
			if !f.admits(s, "cy", "secret") {
				t.Error("the user's own password has ended too")
			}
		})
	}
}

func TestPersonalPasswordsAreLimitedAndBelongToOneUser(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	f.check(f.apply(s, f.creation("cy"), f.creation("dan")))
	first, secret := f.createPassword(s, "cy", time.Minute)
	for range maxPersonalPasswords - 1 {
		f.createPassword(s, "cy", time.Hour)
	}

	for _, name := range []string{"cy", "a token's user"} {
		if _, _, err := s.CreatePassword(t.Context(), name, "more", time.Hour); !errors.As(err, new(Refusal)) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if _, err := s.RevokePassword(t.Context(), "dan", first.ID); !errors.Is(err, ErrNoPassword) || f.admits(s, "dan", secret) {
		t.Errorf("another user can revoke it (%v), or use it", err)
	}

	f.pass(time.Minute, s)
	f.createPassword(s, "cy", time.Hour)
}

func TestOnlyOneBrokerUsesARefreshToken(t *testing.T) {
	f := newFixture(t)
	first, second := f.open(), f.open()
	f.signIn(first, "cy", "t1")
	f.pass(5*time.Minute, first, second)

	// The second broker has not seen the claim yet.
	if own, other := f.claim(first, nil), f.claim(second, nil); len(own) != 1 || len(other) != 0 {
		t.Fatalf("the brokers check %v and %v", own, other)
	}

	// The first has died.
	f.pass(ClaimTime, second)
	checks := f.claim(second, nil)
	if len(checks) != 1 {
		t.Fatalf("after the claim's end: %v", checks)
	}
	f.check(second.FinishChecks(t.Context(), []Outcome{{checks[0], Confirmed, accountOf("cy", "t2")}}))
	if again := f.claim(second, nil); len(again) != 0 {
		t.Errorf("checked twice in a round: %v", again)
	}

	f.pass(5*time.Minute, first)
	if next := f.claim(first, nil); len(next) != 1 || next[0].Account.RefreshToken != "t2" {
		t.Errorf("the next round checks %v", next)
	}
}

func TestAnAnswerAboutAnOlderSignInDoesNotEndANewOne(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	f.signIn(s, "cy", "t1")
	f.pass(5*time.Minute, s)
	checks := f.claim(s, nil)

	session := f.signIn(s, "cy", "t2", "sales")
	f.check(s.FinishChecks(t.Context(), []Outcome{{Check: checks[0], Verdict: Refused}}))
	if id, err := s.CheckSession(session); err != nil || !id.Principal.IsIn("sales") {
		t.Errorf("got %+v, %v", id, err)
	}
}

func TestAccessEndsIfTheProviderStaysSilentAndReturnsWithIt(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	f.signIn(s, "cy", "t1")
	_, secret := f.createPassword(s, "cy", 30*24*time.Hour)
	answer := func(v Verdict) {
		c := f.claim(s, nil)[0]
		f.check(s.FinishChecks(t.Context(), []Outcome{{c, v, c.Account}}))
	}

	f.pass(MaxUnconfirmed-time.Second, s)
	answer(Unanswered)
	id, err := s.CheckPassword(t.Context(), "cy", secret)
	f.check(err)

	// An open connection ends even if its broker is cut off from Redis.
	f.pass(time.Second)
	if !id.Revoked() || f.admits(s, "cy", secret) {
		t.Error("the password works beyond the limit")
	}

	f.pass(5*time.Minute, s)
	f.redis.Do("CONFIG", "SET", "maxmemory", "1")
	answer(Confirmed)
	if !f.admits(s, "cy", secret) {
		t.Error("the password does not return")
	}
}

func TestOnlyUsersOnWhomSomethingDependsAreChecked(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	for _, name := range []string{"idle", "dashboard", "view"} {
		f.signIn(s, name, "token")
	}
	f.createPassword(s, "dashboard", 30*24*time.Hour)

	f.pass(MaxUnconfirmed, s)
	var names []string
	for _, c := range f.claim(s, map[string]bool{"view": true}) {
		names = append(names, c.User)
	}
	slices.Sort(names)
	if !slices.Equal(names, []string{"dashboard", "view"}) || s.hash.Last().users["idle"].Account.RefreshToken != "" {
		t.Errorf("checked %v, and kept %+v", names, s.hash.Last().users["idle"].Account)
	}

	// Without a token from the provider, only one that has worked lately lets a user in.
	if _, _, err := s.SignIn(t.Context(), "idle", accountOf("idle", ""), time.Hour); !errors.Is(err, ErrNoRefreshToken) {
		t.Errorf("got %v", err)
	}
	f.signIn(s, "idle", "new")
	f.signIn(s, "idle", "")
}

func TestNoRoutineWriteHidesARewindOfRedis(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	mayBeRewound := false
	s.GuardAgainstRewinds(func(context.Context) bool { return mayBeRewound })
	f.signIn(s, "cy", "t1")
	f.pass(5*time.Minute, s)
	checks := f.claim(s, nil)

	mayBeRewound = true
	f.pass(5*time.Minute, s)
	revision := f.redis.Text("HGET", "users", ":rev")
	_, _, signInErr := s.SignIn(t.Context(), "dan", accountOf("dan", "t"), time.Hour)
	_, _, passwordErr := s.CreatePassword(t.Context(), "cy", "test", time.Hour)
	_, claimErr := s.ClaimChecks(t.Context(), Schedule{Since: f.now, Limit: 1})
	finishErr := s.FinishChecks(t.Context(), []Outcome{{checks[0], Confirmed, checks[0].Account}})
	for i, err := range []error{signInErr, passwordErr, claimErr, finishErr} {
		if !errors.Is(err, security.ErrUnavailable) || f.redis.Text("HGET", "users", ":rev") != revision {
			t.Errorf("write %d: got %v", i, err)
		}
	}
}

func TestACopyOfRedisCannotForgeTheSessionOfAnAccount(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	f.signIn(s, "cy", "t1")
	for hash := range s.hash.Last().users["cy"].Account.Sessions {
		forged, err := s.sessionStarter("cy", []byte(hash))(time.Hour)
		f.check(err)
		if _, err := s.CheckSession(forged); err == nil {
			t.Error("the session is accepted")
		}
	}
}

func TestASuperUserOfTheProviderDoesNotReplaceTheLastLocalOne(t *testing.T) {
	f := newFixture(t)
	s := f.open()
	f.check(f.apply(s, f.creation("ann")))
	f.signIn(s, "bob", "t1")
	if err := f.apply(s, deletion("ann")); !errors.Is(err, ErrLastSuperUser) {
		t.Errorf("got %v", err)
	}
}
