package sasl

import (
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/oauth"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func bearerFor(t *testing.T, issuer *securitytest.Issuer, keysURL string) security.Mechanism {
	v := oauth.NewVerifier(oauth.Options{
		KeysURL: keysURL, Refresh: time.Hour, Issuer: issuer.URL, Audiences: []string{"another", securitytest.Audience},
		SubjectClaim: "sub", Now: time.Now, Log: slog.New(slog.DiscardHandler),
	})
	go v.Run(t.Context())
	return OAuthBearer(v.Verify)
}

func withToken(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }

func TestOAuthBearerChecksTheToken(t *testing.T) {
	issuer := securitytest.NewIssuer(t)
	m, good := bearerFor(t, issuer, issuer.URL+"/jwks"), issuer.Token("alice", nil)
	expect(t, "valid", send(t, m, withToken(good)), "alice")
	expect(t, "extensions", send(t, m, "n,a=alice,\x01host=h\x01auth=bearer "+good+"\x01trace=1\x01\x01"), "alice")
	expect(t, "another authorization id", send(t, m, "n,a=admin,\x01auth=Bearer "+good+"\x01\x01"), "rejected")
	now := time.Now().Unix()
	for _, claims := range []map[string]any{
		{"iss": "other"}, {"iss": nil}, {"aud": "other"}, {"aud": nil}, {"exp": now - 1}, {"exp": nil}, {"nbf": now + 600},
		{"sub": ""}, {"sub": 7}, {"sub": security.AnonymousName},
	} {
		expect(t, fmt.Sprint(claims), send(t, m, withToken(issuer.Token("alice", claims))), "rejected")
	}
	parts, admin := strings.Split(good, "."), strings.Split(issuer.Token("admin", nil), ".")[1]
	expect(t, "swapped claims", send(t, m, withToken(parts[0]+"."+admin+"."+parts[2])), "rejected")
	expect(t, "unsigned", send(t, m, withToken(base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))+"."+admin+".")), "rejected")
}

func TestOAuthBearerFollowsKeyRotation(t *testing.T) {
	t.Parallel()
	issuer := securitytest.NewIssuer(t)
	m, old := bearerFor(t, issuer, issuer.URL+"/jwks"), issuer.Token("alice", nil)
	expect(t, "first key", send(t, m, withToken(old)), "alice")
	issuer.Rotate()
	expect(t, "new key", send(t, m, withToken(issuer.Token("alice", nil))), "alice")
	var wg sync.WaitGroup
	for range 100 {
		wg.Go(func() { expect(t, "withdrawn key", send(t, m, withToken(old)), "rejected") })
	}
	if wg.Wait(); issuer.KeyRequests.Load() > 20 {
		t.Errorf("100 tokens with an unknown key caused %d downloads", issuer.KeyRequests.Load())
	}
}

func TestOAuthBearerWhileTheProviderFails(t *testing.T) {
	t.Parallel()
	issuer := securitytest.NewIssuer(t)
	resp, err := http.Get(issuer.URL + "/jwks")
	must(t, err)
	defer resp.Body.Close()
	keys, err := io.ReadAll(resp.Body)
	must(t, err)
	file := securitytest.WriteFile(t, strings.Replace(string(keys), "[", `[{"kty":"future"},`, 1))
	m, token := bearerFor(t, issuer, "file://"+file), withToken(issuer.Token("alice", nil))
	expect(t, "keys from a file", send(t, m, token), "alice")
	must(t, os.Remove(file))
	issuer.Rotate()
	expect(t, "unknown key", send(t, m, withToken(issuer.Token("alice", nil))), "unavailable")
	expect(t, "cached key", send(t, m, token), "alice")
	expect(t, "wrong URL", send(t, bearerFor(t, issuer, issuer.URL+"/missing"), token), "unavailable")
}
