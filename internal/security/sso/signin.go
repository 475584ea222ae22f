package sso

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/users"
)

// ErrProvider means that the provider is down, or that its answer cannot be used. The cause is meant for the log.
var ErrProvider = errors.New("single sign-on does not work at the moment")

// Flow is one attempt to sign in. The browser keeps it, so any broker can finish it, and beginning one stores nothing.
type Flow struct {
	State       string `json:"state"`
	Nonce       string `json:"nonce"`
	Verifier    string `json:"verifier"` // of PKCE
	RedirectURL string `json:"redirect"`
	// AsksConsent makes the provider show its consent page, without which some issue no refresh token.
	AsksConsent bool `json:"consent"`
}

// NewFlow returns an attempt with new secrets.
func NewFlow(redirectURL string) Flow {
	return Flow{State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(), RedirectURL: redirectURL}
}

// Begin returns the provider's address to which the browser goes. The error is ErrProvider.
func (p *Provider) Begin(ctx context.Context, f Flow) (address string, _ error) {
	// Google issues refresh tokens for access_type=offline. Other providers ignore it.
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(f.Verifier), oidc.Nonce(f.Nonce), oauth2.AccessTypeOffline}
	if f.AsksConsent {
		options = append(options, oauth2.ApprovalForce)
	}

	err := p.forVisitor(ctx, f, func(_ context.Context, _ *discovery, config *oauth2.Config) error {
		address = config.AuthCodeURL(f.State, options...)
		return nil
	})
	return address, err
}

// Session is the result of a sign-in.
type Session struct {
	Principal security.Principal
	Token     string // for users.Store.CheckSession
}

// SignIn redeems the code with which the provider has sent the browser back, for the security.Caller in ctx. Its errors
// are ErrProvider and those of users.Store.SignIn.
func (p *Provider) SignIn(ctx context.Context, store *users.Store, f Flow, code string, lifetime time.Duration) (Session, error) {
	var who person
	err := p.forVisitor(ctx, f, func(ctx context.Context, d *discovery, config *oauth2.Config) error {
		token, err := config.Exchange(ctx, code, oauth2.VerifierOption(f.Verifier))
		if err != nil {
			return fmt.Errorf("redeem the code: %w", err)
		}
		who, err = p.identify(ctx, d, token)
		if err == nil && (who.nonce == "" || who.nonce != f.Nonce) {
			return errors.New("verify the ID token: it lacks the nonce of this sign-in")
		}
		return err
	})
	if err != nil {
		return Session{}, err
	}

	token, isNew, err := store.SignIn(ctx, who.name, who.account, lifetime)
	if err != nil {
		return Session{}, err
	}
	caller := security.CallerFrom(ctx)
	caller.Principal = security.User(who.name).InGroups(who.account.Groups)
	if isNew {
		p.opt.Audit.Record(audit.By(caller, "single sign-on").Changed("create", "user", who.name).With("subject", who.account.Subject))
	}
	return Session{caller.Principal, token}, nil
}

// forVisitor makes the requests of one step of a flow. It returns a users.Refusal, or ErrProvider.
func (p *Provider) forVisitor(ctx context.Context, f Flow, step func(context.Context, *discovery, *oauth2.Config) error) error {
	select {
	case p.signIns <- struct{}{}:
		defer func() { <-p.signIns }()
	case <-ctx.Done():
		return fmt.Errorf("%w: wait for other sign-ins: %w", ErrProvider, ctx.Err())
	}

	ctx = oidc.ClientContext(ctx, p.client)
	d, err := p.discover(ctx)
	if err == nil {
		config := d.config
		config.RedirectURL = f.RedirectURL
		err = step(ctx, d, &config)
	}

	if _, isRefusal := errors.AsType[users.Refusal](err); err == nil || isRefusal {
		return err
	}
	return fmt.Errorf("%w: %w", ErrProvider, err)
}
