package sso

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/internal/security/users"
)

type object = map[string]any

// rig has a provider that gives the answers which a real one does not give on demand. test/console has a real one.
type rig struct {
	*Provider
	t      *testing.T
	store  *users.Store
	signer *securitytest.Issuer
	issuer string
	now    time.Time

	tokenStatus int
	token       object // the token endpoint's response
	userInfo    object // nil: that endpoint fails
	tokensSent  []string
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, signer: securitytest.NewIssuer(t), now: time.Now(), tokenStatus: 200}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.issuer = server.URL

	now := func() time.Time { return r.now }
	log := slog.New(slog.DiscardHandler)
	r.store = users.NewStore(redistest.Start(t).Client(), metadata.HashOptions{Key: "users", Timeout: time.Minute, Log: log, Now: now})
	r.Provider = New(Options{
		Issuer: r.issuer, ClientID: securitytest.Audience, ClientSecret: "secret", UserClaim: "email", GroupsClaim: "groups", Now: now, Log: log,
	})
	return r
}

func (r *rig) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	status := 200
	body := object{
		"issuer": r.issuer, "authorization_endpoint": r.issuer + "/auth", "token_endpoint": r.issuer + "/token",
		"userinfo_endpoint": r.issuer + "/me", "jwks_uri": r.signer.URL + "/jwks",
		"id_token_signing_alg_values_supported": []string{"ES256"}, "scopes_supported": []string{"openid", "email", "profile"},
	}
	switch {
	case request.URL.Path == "/token":
		r.tokensSent = append(r.tokensSent, request.FormValue("refresh_token"))
		status = r.tokenStatus
		body = r.token
	case request.URL.Path == "/me" && r.userInfo == nil:
		status = 500
	case request.URL.Path == "/me":
		body = r.userInfo
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

// respond sets the next tokens. Pairs of name and value change the claims of the ID token.
func (r *rig) respond(refreshToken string, changes ...any) {
	claims := object{"iss": r.issuer, "nonce": "nonce", "email": "ann@example.com", "groups": []string{"sales"}}
	for i := 0; i < len(changes); i += 2 {
		claims[changes[i].(string)] = changes[i+1]
	}
	r.token = object{"access_token": "a", "token_type": "bearer", "refresh_token": refreshToken, "id_token": r.signer.Token("u1", claims)}
}

func (r *rig) signIn() (Session, error) {
	return r.SignIn(r.t.Context(), r.store, Flow{Nonce: "nonce"}, "code", time.Hour)
}

// nextRound checks the user a little later.
func (r *rig) nextRound() {
	r.now = r.now.Add(time.Second)
	if _, err := r.store.List(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	_ = r.checkDue(r.t.Context(), r.store, users.Schedule{Since: r.now, Limit: batchSize}) // The tests look at the outcome.
}

func TestTheRequestHasPKCEAndOnlyScopesThatTheProviderSupports(t *testing.T) {
	r := newRig(t)
	flow := NewFlow("https://korvet.example.com/login/callback")
	address, err := r.Begin(t.Context(), flow)
	if err != nil {
		t.Fatal(err)
	}

	parsed, _ := url.Parse(address)
	q := parsed.Query()
	if q.Get("scope") != "openid profile email" || q.Get("code_challenge_method") != "S256" || q.Get("nonce") != flow.Nonce || q.Has("prompt") {
		t.Errorf("got %s", address)
	}
}

func TestASignInNeedsAnIDTokenOfItsOwnFlow(t *testing.T) {
	r := newRig(t)
	r.userInfo = object{"sub": "u1", "email": "ann@example.com"}
	for name, spoil := range map[string]func(){
		"another nonce":    func() { r.respond("t", "nonce", "other") },
		"another audience": func() { r.respond("t", "aud", "other") },
		"another issuer":   func() { r.respond("t", "iss", "https://other.example.com") },
		"an expired token": func() { r.respond("t", "exp", r.now.Unix()-1) },
		"another subject":  func() { r.respond("t", "sub", "u2", "groups", nil) },
		"another key": func() {
			r.token["id_token"] = securitytest.NewIssuer(t).Token("u1", object{"iss": r.issuer, "nonce": "nonce"})
		},
		"no ID token": func() { delete(r.token, "id_token") },
	} {
		r.respond("t")
		spoil()
		if _, err := r.signIn(); !errors.Is(err, ErrProvider) {
			t.Errorf("%s: got %v", name, err)
		}
	}

	r.respond("t")
	if session, err := r.signIn(); err != nil || !session.Principal.IsIn("sales") {
		t.Errorf("got %+v, %v", session, err)
	}
}

func TestOnlyAnAnswerAboutTheUserSuspendsIt(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct {
		status   int
		code     string
		suspends bool
	}{
		{400, "invalid_grant", true}, {403, "access_denied", true}, {400, "interaction_required", true},
		{401, "invalid_client", false}, {401, "unauthorized_client", false}, {403, "", false},
		{429, "too_many_requests", false}, {500, "invalid_grant", false},
	} {
		r.tokenStatus = 200
		r.respond("t")
		session, err := r.signIn()
		if err != nil {
			t.Fatal(err)
		}

		r.tokenStatus = c.status
		r.token = object{"error": c.code}
		r.tokensSent = nil
		r.nextRound()
		if _, err := r.store.CheckSession(session.Token); (err != nil) != c.suspends || len(r.tokensSent) != 1 {
			t.Errorf("%d %s: the session gets %v after %d requests", c.status, c.code, err, len(r.tokensSent))
		}
	}
}

func TestAReplacedRefreshTokenIsKeptIfTheRestOfTheCheckFails(t *testing.T) {
	r := newRig(t)
	r.respond("t1")
	session, err := r.signIn()
	if err != nil {
		t.Fatal(err)
	}

	r.respond("t2", "groups", nil)
	r.nextRound()
	if id, err := r.store.CheckSession(session.Token); err != nil || !id.Principal.IsIn("sales") {
		t.Fatalf("without the user's information: %+v, %v", id, err)
	}

	// This response has neither a new refresh token nor an ID token.
	r.token = object{"access_token": "a", "token_type": "bearer"}
	r.userInfo = object{"sub": "u1", "email": "ann@example.com", "groups": []string{"hr"}}
	r.nextRound()
	id, err := r.store.CheckSession(session.Token)
	if err != nil || !id.Principal.IsIn("hr") || id.Principal.IsIn("sales") {
		t.Errorf("got %+v, %v", id, err)
	}

	r.userInfo["email"] = "anne@example.com"
	r.nextRound()
	if _, err := r.store.CheckSession(session.Token); err == nil || r.tokensSent[2] != "t2" || r.tokensSent[3] != "t2" {
		t.Errorf("after a change of name: %v, with the tokens %q", err, r.tokensSent)
	}
}
