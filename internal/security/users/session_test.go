package users

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestSessionEndsWithItsLifetimeLogoutOrUser(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	s := NewStore(redistest.Start(t).Client(), metadata.HashOptions{
		Key: "users", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return now },
	})
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	apply := func(c Change) {
		rejected, err := s.Apply(t.Context(), []Change{c})
		must(err, rejected[c.User])
	}
	create, err := SetPassword("alice", "secret", Parameters{SHA256, MinIterations})
	must(err)
	apply(create)
	id, err := s.CheckPassword(t.Context(), "alice", "secret")
	must(err)
	start := func(lifetime time.Duration) string {
		token, err := id.StartSession(lifetime)
		must(err)
		return token
	}
	expect := func(what, token string, valid bool) {
		t.Helper()
		must(s.hash.Refresh(t.Context()))
		if _, err := s.CheckSession(token); (err == nil) != valid {
			t.Errorf("%s: %v", what, err)
		}
	}

	access, err := id.IssueToken(time.Hour)
	must(err)
	expect("an access token", access, false)
	brief, lasting := start(time.Minute), start(24*time.Hour)
	expect("a new session", brief, true)
	now = now.Add(time.Minute)
	expect("an expired session", brief, false)

	var ended []string
	for i := range 2 * maxLoggedOut {
		ended = append(ended, start(time.Hour+time.Duration(i)*time.Second))
		must(s.EndSession(t.Context(), ended[i]))
	}
	for _, token := range ended {
		expect("a session that was logged out", token, false)
	}
	expect("another session", lasting, true)
	if n := len(s.hash.Last().users["alice"].LoggedOut.Sessions); n != maxLoggedOut {
		t.Errorf("the record has %d sessions", n)
	}
	apply(Change{User: "alice", Parameters: create.Parameters, Delete: true})
	expect("the session of a deleted user", lasting, false)
}
