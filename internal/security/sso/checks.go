package sso

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// batchSize users are checked at a time, and stored in one write.
	batchSize = 32
	// pollInterval is how often a broker looks in its own memory for users that are due.
	pollInterval = time.Second
	// checkTimeout bounds the requests about one user. It leaves most of users.ClaimTime for storing the outcome.
	checkTimeout = 3 * requestTimeout
)

// Run checks the users in each interval until ctx ends. Every broker runs it, and they share the work. Rounds begin at
// multiples of the interval, so that all writes, after each of which the brokers reload the users, come together.
// offline returns users.Schedule.Offline.
func (p *Provider) Run(ctx context.Context, store *users.Store, offline func() map[string]bool) {
	for wait.Sleep(ctx, pollInterval) {
		schedule := users.Schedule{Since: p.opt.Now().Truncate(p.opt.CheckInterval), Offline: offline(), Limit: batchSize}
		err := p.checkDue(ctx, store, schedule)
		isRedisDown := errors.Is(err, security.ErrUnavailable) // The store reports that, and only once.
		if err != nil && !isRedisDown && ctx.Err() == nil {
			p.opt.Log.Warn("cannot check users with the single sign-on provider: they keep their access for up to "+
				users.MaxUnconfirmed.String(), "error", fmt.Sprintf("%.500s", err))
		}
	}
}

// checkDue checks all users that are due, and returns the last failure.
func (p *Provider) checkDue(ctx context.Context, store *users.Store, schedule users.Schedule) (failure error) {
	for ctx.Err() == nil {
		checks, err := store.ClaimChecks(ctx, schedule)
		if err != nil || len(checks) == 0 {
			return errors.Join(failure, err)
		}
		if err := p.checkBatch(ctx, store, checks); err != nil {
			failure = err
		}
	}
	return failure
}

// checkBatch completes even if the broker is stopping, because a refresh token that the provider has replaced is lost
// unless it is stored.
func (p *Provider) checkBatch(running context.Context, store *users.Store, checks []users.Check) error {
	ctx, cancel := context.WithTimeout(oidc.ClientContext(context.WithoutCancel(running), p.client), users.ClaimTime)
	defer cancel()

	outcomes := make([]users.Outcome, len(checks))
	causes := make([]error, len(checks))
	d, discoveryErr := p.discover(ctx)
	var asking sync.WaitGroup
	for i, c := range checks {
		outcomes[i] = users.Outcome{Check: c, Verdict: users.Unanswered, Current: c.Account}
		causes[i] = discoveryErr
		if discoveryErr == nil {
			asking.Go(func() { causes[i] = p.check(ctx, d, &outcomes[i]) })
		}
	}
	asking.Wait()

	for {
		err := store.FinishChecks(ctx, outcomes)
		if err == nil {
			return p.report(outcomes, causes)
		}
		if ctx.Err() != nil || !wait.Sleep(running, pollInterval) {
			return err
		}
	}
}

// check asks about one user, and fills in the outcome. It returns the cause of any verdict other than Confirmed.
func (p *Provider) check(ctx context.Context, d *discovery, o *users.Outcome) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	err := p.refresh(ctx, d, o)
	if err == nil {
		o.Verdict = users.Confirmed
	} else if isRefusal(err) {
		o.Verdict = users.Refused
	}
	return err
}

func (p *Provider) refresh(ctx context.Context, d *discovery, o *users.Outcome) error {
	if o.Account.Issuer != p.opt.Issuer { // The token must not reach another provider.
		return users.Refusal("the user has signed in through another provider")
	}

	token, err := d.config.TokenSource(ctx, &oauth2.Token{RefreshToken: o.Account.RefreshToken}).Token()
	if err != nil {
		return fmt.Errorf("refresh the token: %w", err)
	}
	o.Current.RefreshToken = token.RefreshToken // The library keeps the old one unless the provider replaces it.

	who, err := p.identify(ctx, d, token)
	if err != nil {
		return err
	}
	if who.name != o.User || who.account.Subject != o.Account.Subject {
		return users.Refusal("the user has another name at the provider")
	}
	o.Current = who.account
	return nil
}

// isRefusal reports whether an error is an answer about the user. The standard's code for that is invalid_grant, but
// providers also have their own. So every code counts, except those that concern korvet's client or the provider's state.
func isRefusal(err error) bool {
	response, isResponse := errors.AsType[*oauth2.RetrieveError](err)
	if !isResponse {
		_, isRefused := errors.AsType[users.Refusal](err)
		return isRefused
	}

	statuses := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}
	notAboutUser := []string{"", "invalid_client", "unauthorized_client", "temporarily_unavailable", "server_error"}
	return slices.Contains(statuses, response.Response.StatusCode) && !slices.Contains(notAboutUser, response.ErrorCode)
}

// report logs the stored outcomes, and returns the cause of one that is unanswered.
func (p *Provider) report(outcomes []users.Outcome, causes []error) (unanswered error) {
	const cause = "korvet.console.oidc.check-interval"
	for i, o := range outcomes {
		switch {
		case o.Verdict == users.Unanswered:
			unanswered = fmt.Errorf("check %s: %w", o.User, causes[i])
		case o.Verdict == users.Refused:
			p.opt.Log.Info("suspended a user whom the provider has refused", "user", o.User, "reason", fmt.Sprintf("%.300s", causes[i]))
			p.opt.Audit.Record(audit.ByBroker(cause).Changed("suspend", "user", o.User))
		}
	}
	return unanswered
}
