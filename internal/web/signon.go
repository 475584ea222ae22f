package web

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/sso"
	"github.com/korvet-io/korvet/internal/security/users"
)

const (
	// flowCookiePrefix is followed by the state of a flow, so that several tabs can sign in at once.
	flowCookiePrefix = "korvet_signin_"
	flowLifetime     = 15 * time.Minute
	// maxFlows bounds the cookies of abandoned flows, which would otherwise outgrow the limit of a request's header.
	maxFlows = 8

	signOnMechanism = "OIDC"
)

// The errors of a sign-in are meant for the visitor.
var (
	errNoFlow = &security.LoginError{Reason: "this sign-in has expired, or has begun in another browser or at another address: try again"}
	errOnline = &security.LoginError{Reason: "the provider has issued no refresh token, with which korvet notices removed users: " +
		"an administrator must allow korvet's client the grant refresh_token and the scope offline_access"}
	errProvider = fmt.Errorf("%w: try again later. The broker's log has the cause", sso.ErrProvider)
	errNoRedis  = fmt.Errorf("%w: the broker is busy, or cannot reach Redis or its store", security.ErrUnavailable)
)

// BeginSignOn sends the browser to the provider. After an error, which is meant for the visitor, it has not responded.
func (a *Auth) BeginSignOn(w http.ResponseWriter, r *http.Request) error {
	return a.beginFlow(w, r, newFlow(r))
}

// newFlow returns to the address that the browser has used, since only that one gets the flow's cookie. A visitor can
// make it up, but the provider accepts only those that are registered.
func newFlow(r *http.Request) sso.Flow {
	return sso.NewFlow(endpoint.Origin(r).String() + endpoint.PublicPath(r, CallbackPath))
}

func (a *Auth) beginFlow(w http.ResponseWriter, r *http.Request, flow sso.Flow) error {
	ctx, cancel := context.WithTimeout(r.Context(), loginTimeout)
	defer cancel()
	address, err := a.SignOn.Begin(ctx, flow)
	if err != nil {
		a.OnLogin(security.Attempt{Listener: ListenerName, Mechanism: signOnMechanism, Remote: r.RemoteAddr, Err: err})
		return errProvider
	}

	// Browsers send the older cookies of a path first.
	older := cookiesWithPrefix(r, flowCookiePrefix)
	for _, c := range older[:max(0, len(older)-maxFlows+1)] {
		setCookie(w, r, c.Name, "", -1)
	}
	encoded, _ := json.Marshal(flow) // Its types cannot fail.
	setCookie(w, r, flowCookiePrefix+flow.State, base64.RawURLEncoding.EncodeToString(encoded), int(flowLifetime/time.Second))
	http.Redirect(w, r, address, http.StatusSeeOther)
	return nil
}

// FinishSignOn serves the address to which the provider sends the browser back. It starts a session, and leads to the
// login page, which knows where the user wanted to go. After an error, which is meant for the visitor, it has not
// responded. That error is a *security.LoginError unless a later attempt may succeed by itself.
func (a *Auth) FinishSignOn(w http.ResponseWriter, r *http.Request, hasOtherBrokers bool) error {
	flow, found := takeFlow(w, r)
	if !found {
		return errNoFlow
	}

	var session sso.Session
	var needsConsent bool
	_, _, err := a.login(r, func(ctx context.Context, r *http.Request) (_ string, _ *security.Identity, err error) {
		session, err = a.redeem(ctx, r, flow)
		needsConsent = errors.Is(err, errOnline) && !flow.AsksConsent
		if needsConsent {
			err = errNoCredentials // This is no failed login yet.
		}
		return signOnMechanism, &security.Identity{Principal: session.Principal}, err
	})
	if needsConsent {
		flow = newFlow(r)
		flow.AsksConsent = true
		return a.beginFlow(w, r, flow)
	}
	if err == nil && hasOtherBrokers { // The browser's next request may reach one of them.
		a.Users().AwaitPropagation(r.Context())
	}
	if err == nil {
		err = a.setSession(w, r, session.Token)
	}

	switch _, isRefused := errors.AsType[*security.LoginError](err); {
	case isRefused:
		return err
	case errors.Is(err, sso.ErrProvider):
		return errProvider
	case err != nil:
		return errNoRedis
	}
	http.Redirect(w, r, endpoint.PublicPath(r, LoginPath)+"?signed_in", http.StatusSeeOther)
	return nil
}

// takeFlow returns the flow that the provider's response names, and removes its cookie. Only the browser that began a
// flow has it, so no link can sign a user in as somebody else.
func takeFlow(w http.ResponseWriter, r *http.Request) (flow sso.Flow, found bool) {
	cookie, err := r.Cookie(flowCookiePrefix + r.URL.Query().Get("state"))
	if err != nil {
		return flow, false
	}

	setCookie(w, r, cookie.Name, "", -1)
	encoded, err := base64.RawURLEncoding.DecodeString(cookie.Value)
	return flow, err == nil && json.Unmarshal(encoded, &flow) == nil
}

func (a *Auth) redeem(ctx context.Context, r *http.Request, flow sso.Flow) (sso.Session, error) {
	query := r.URL.Query()
	if query.Has("error") {
		reason := fmt.Sprintf("the provider has refused the sign-in: %.50s %.300s", query.Get("error"), query.Get("error_description"))
		return sso.Session{}, &security.LoginError{Reason: reason}
	}

	session, err := a.SignOn.SignIn(ctx, a.Users(), flow, query.Get("code"), a.SessionLifetime)
	if refusal, isRefused := errors.AsType[users.Refusal](err); isRefused {
		return session, &security.LoginError{Reason: refusal.Error()}
	}
	if errors.Is(err, users.ErrNoRefreshToken) {
		return session, errOnline
	}
	return session, err
}
