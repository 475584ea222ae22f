package users

import (
	"context"
	"maps"
	"slices"
	"time"
)

// ClaimTime is how long a broker has from ClaimChecks to FinishChecks. No other broker uses those refresh tokens
// meanwhile: a provider that replaces a token on each use takes a second use for theft, and revokes it.
const ClaimTime = time.Minute

// Check is a question to the provider about one user.
type Check struct {
	User    string
	Account Account
}

// Verdict is the provider's answer.
type Verdict int

// The verdicts.
const (
	Unanswered Verdict = iota // The user keeps access, for up to MaxUnconfirmed.
	Confirmed
	Refused
)

// Outcome is the result of a check.
type Outcome struct {
	Check
	Verdict Verdict
	// Current has the present groups of a confirmed user. It has the refresh token to use next also for Unanswered, since
	// the provider may have replaced the token before a later step failed.
	Current Account
}

// Schedule selects the users to check.
type Schedule struct {
	// Since is the start of the round. Each user is checked once after it.
	Since time.Time
	// Offline are the users with whose rights something runs that is neither a session nor a password.
	Offline map[string]bool
	// Limit is the largest number of users for one call.
	Limit int
}

// step is what a round does with a user.
type step int

const (
	skip step = iota
	ask
	forget // Nothing depends on the user's refresh token any longer.
)

func (s Schedule) stepFor(name string, u *user, now time.Time) step {
	a := u.Account
	if a == nil || a.RefreshToken == "" || a.CheckedAt >= s.Since.UnixMilli() || now.UnixMilli() < a.ClaimedUntil {
		return skip
	}

	hasSession := slices.ContainsFunc(slices.Collect(maps.Values(a.Sessions)), func(expiry int64) bool { return expiry > now.UnixMilli() })
	hasPassword := slices.ContainsFunc(u.Passwords, func(p personalPassword) bool { return !p.hasExpired(now) })
	switch {
	case hasSession || hasPassword || s.Offline[name]:
		return ask
	case a.isActive(now):
		return skip
	}
	return forget
}

// ClaimChecks returns users that are due and that no other broker is checking. It sends no command if there are none.
func (s *Store) ClaimChecks(ctx context.Context, schedule Schedule) (checks []Check, _ error) {
	snap, err := s.current()
	if err != nil {
		return nil, err
	}
	var due []string
	for name, u := range snap.users {
		if len(due) < schedule.Limit && schedule.stepFor(name, u, s.now()) != skip {
			due = append(due, name)
		}
	}
	if len(due) == 0 {
		return nil, nil
	}

	err = s.updateRoutinely(ctx, func(fields map[string]string) (map[string]string, error) {
		checks = nil
		now := s.now()
		return editRecords(fields, due, func(name string, u *user) error {
			switch schedule.stepFor(name, u, now) {
			case ask:
				u.Account.ClaimedUntil = now.Add(ClaimTime).UnixMilli()
				checks = append(checks, Check{name, u.Account.Account})
			case forget:
				u.Account.suspend()
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	return checks, nil
}

// FinishChecks stores outcomes in one write, which works with Redis full. It may be repeated after an error.
func (s *Store) FinishChecks(ctx context.Context, outcomes []Outcome) error {
	byUser := map[string]Outcome{}
	for _, o := range outcomes {
		byUser[o.User] = o
	}

	return s.updateRoutinely(ctx, func(fields map[string]string) (map[string]string, error) {
		return editRecords(fields, slices.Collect(maps.Keys(byUser)), func(name string, u *user) error {
			if u.Account != nil {
				u.Account.finishCheck(byUser[name], s.now())
			}
			return nil
		})
	})
}

func (a *account) finishCheck(o Outcome, now time.Time) {
	a.ClaimedUntil = 0
	if a.RefreshToken != o.Account.RefreshToken { // The user has signed in meanwhile, which is the newer answer.
		return
	}

	a.CheckedAt = now.UnixMilli()
	switch o.Verdict {
	case Confirmed:
		a.confirm(o.Current, now)
	case Refused:
		a.suspend()
	case Unanswered:
		a.RefreshToken = o.Current.RefreshToken
	}
}
