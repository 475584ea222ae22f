package sasl

import (
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/xdg-go/scram"

	"github.com/korvet-io/korvet/internal/security/users"
)

// The expected keys come from xdg-go/scram, so this also checks the derivation of the stored verifier.
func TestRepeatedNonce(t *testing.T) {
	d, encode := newDirectory(t), base64.StdEncoding.EncodeToString
	for _, m := range []users.Mechanism{users.SHA256, users.SHA512} {
		change, err := users.SetPassword("alice", "secret", users.Parameters{Mechanism: m, Iterations: users.MinIterations})
		must(t, err)
		d.apply(change)
		client, err := m.Hash().NewClient("alice", "secret", "")
		must(t, err)
		keys, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: string(change.Salt), Iters: users.MinIterations})
		must(t, err)
		clientKey := m.HMAC(change.SaltedPassword, "Client Key")

		var accepted string
		for _, tc := range []struct {
			name, user, format string // format makes the final message from the combined nonce
			key                []byte
			want               string
		}{
			{"repeated", "alice", "c=biws,r=abc%s", clientKey, "alice"},
			{"replayed", "alice", "c=biws,r=abc%s", clientKey, "rejected"},
			{"stored key as client key", "alice", "c=biws,r=abc%s", keys.StoredKey, "rejected"},
			{"unknown user", "bob", "c=biws,r=abc%s", clientKey, "rejected"},
			{"another prefix", "alice", "c=biws,r=xyz%s", clientKey, "rejected"},
			{"no server nonce", "alice", "c=biws,r=abc%.3s", clientKey, "rejected"},
			{"another channel binding", "alice", "c=eSws,r=abc%s", clientKey, "rejected"},
		} {
			exchange, bare := SCRAM(m, d.Store).Start(), "n="+tc.user+",r=abc"
			challenge, _, err := exchange.Step(t.Context(), []byte("n,,"+bare))
			must(t, err)
			nonce, _, _ := strings.Cut(string(challenge[len("r="):]), ",")
			final := fmt.Sprintf(tc.format, nonce)
			signed := bare + "," + string(challenge) + "," + final
			proof := m.HMAC(keys.StoredKey, signed)
			subtle.XORBytes(proof, proof, tc.key)
			if final += ",p=" + encode(proof); tc.name == "replayed" {
				final = accepted
			}
			reply, id, err := exchange.Step(t.Context(), []byte(final))
			expect(t, tc.name, outcome(id, err), tc.want)
			if err == nil {
				accepted = final
				expect(t, "server signature", string(reply), "v="+encode(m.HMAC(keys.ServerKey, signed)))
			}
		}
	}
}

func TestSCRAMAcceptsAPasswordAfterSASLprep(t *testing.T) {
	d := newDirectory(t)
	const typed, prepared = "pa\u0308\u00a0ss", "p\u00e4 ss"
	d.set("ann", typed, users.SHA256)
	logIn := func(password string, edit func(string) string) string {
		return outcome(d.scram(users.SHA256, "ann", password, edit))
	}

	var recorded string
	expect(t, "as typed", logIn(typed, nil), "ann")
	expect(t, "prepared", logIn(prepared, func(s string) string { recorded = s; return s }), "ann")
	expect(t, "replayed", logIn(prepared, func(string) string { return recorded }), "rejected")
	expect(t, "without the accent", logIn("pa ss", nil), "rejected")
	expect(t, "changed during the login", logIn(prepared, func(s string) string { d.set("ann", "new", users.SHA256); return s }), "rejected")
	expect(t, "after the change", logIn(prepared, nil), "rejected")
}
