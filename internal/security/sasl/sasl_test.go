package sasl

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
)

// directory is a user store on a real Redis, with a clock that tests move.
type directory struct {
	*users.Store
	t     testing.TB
	redis *redistest.Server
	now   time.Time
}

func newDirectory(t testing.TB) *directory { return openDirectory(t, redistest.Start(t)) }

func openDirectory(t testing.TB, redis *redistest.Server) *directory {
	d := &directory{t: t, redis: redis, now: time.Unix(1_800_000_000, 0)}
	d.Store = users.NewStore(redis.Client(), metadata.HashOptions{Key: "users", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return d.now }})
	d.refresh()
	return d
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (d *directory) refresh() {
	_, err := d.List(d.t.Context())
	must(d.t, err)
}

func (d *directory) apply(c users.Change) {
	rejected, err := d.Apply(d.t.Context(), []users.Change{c})
	must(d.t, errors.Join(err, rejected[c.User]))
}

func (d *directory) set(name, password string, m users.Mechanism) {
	c, err := users.SetPassword(name, password, users.Parameters{Mechanism: m, Iterations: 5000})
	must(d.t, err)
	d.apply(c)
}

// scram logs in with an independent client. edit may change the client's final message.
func (d *directory) scram(m users.Mechanism, name, password string, edit func(string) string) (*security.Identity, error) {
	client, err := m.Hash().NewClientUnprepped(name, password, "")
	must(d.t, err)
	conversation, exchange := client.NewConversation(), SCRAM(m, d.Store).Start()
	first, _ := conversation.Step("")
	challenge, _, err := exchange.Step(d.t.Context(), []byte(first))
	if err != nil {
		return nil, err
	}
	final, err := conversation.Step(string(challenge))
	must(d.t, err)
	if edit != nil {
		final = edit(final)
	}
	signature, id, err := exchange.Step(d.t.Context(), []byte(final))
	if err == nil {
		_, err = conversation.Step(string(signature))
	}
	return id, err
}

// outcome returns the user's name, "rejected" or "unavailable".
func outcome(id *security.Identity, err error) string {
	_, rejected := errors.AsType[*security.LoginError](err)
	switch {
	case id != nil && err == nil:
		return id.Principal.Name()
	case id == nil && rejected:
		return "rejected"
	case id == nil && errors.Is(err, security.ErrUnavailable):
		return "unavailable"
	}
	return fmt.Sprint(id, err)
}

func send(t testing.TB, m security.Mechanism, message string) string {
	_, id, err := m.Start().Step(t.Context(), []byte(message))
	return outcome(id, err)
}

func expect(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%q: got %s, want %s", what, got, want)
	}
}

func TestSCRAM(t *testing.T) {
	d := newDirectory(t)
	const name, password = "a,b=ü", "pä\u00a0ss"
	for _, m := range []users.Mechanism{users.SHA256, users.SHA512} {
		expect(t, "no credential", outcome(d.scram(m, name, password, nil)), "rejected")
		d.set(name, password, m)
		var recorded string
		expect(t, "right password", outcome(d.scram(m, name, password, func(s string) string { recorded = s; return s })), name)
		expect(t, "wrong password", outcome(d.scram(m, name, "other", nil)), "rejected")
		expect(t, "empty user", outcome(d.scram(m, "", password, nil)), "rejected")
		zeros := base64.StdEncoding.EncodeToString(make([]byte, m.Hash()().Size()))
		for pattern, replacement := range map[string]string{",p=.*": ",p=" + zeros, ",p=.+": ",p=", ",r=": ",r=x", "^c=biws": "c=eSws", ".+": recorded} {
			edit := func(s string) string { return regexp.MustCompile(pattern).ReplaceAllLiteralString(s, replacement) }
			expect(t, replacement, outcome(d.scram(m, name, password, edit)), "rejected")
		}
		expect(t, "password changed during the login", outcome(d.scram(m, name, password, func(s string) string { d.set(name, "new", m); return s })), "rejected")
		expect(t, "another authorization id", send(t, SCRAM(m, d.Store), "n,a=admin,n=alice,r=x"), "rejected")
	}
}

func TestUnknownUserGetsAPlausibleChallenge(t *testing.T) {
	d := newDirectory(t)
	d.set("alice", "secret", users.SHA256)
	saltOf := func(d *directory, name string) string {
		reply, _, err := SCRAM(users.SHA256, d.Store).Start().Step(t.Context(), []byte("n,,n="+name+",r=x"))
		must(t, err)
		fields := strings.Split(string(reply), ",")
		salt, _ := base64.StdEncoding.DecodeString(fields[1][2:])
		if fields[2] != "i=5000" || !regexp.MustCompile(`^[0-9a-z]{19,26}$`).Match(salt) {
			t.Errorf("challenge for %s: %s", name, reply)
		}
		return string(salt)
	}
	expect(t, "salt on another broker", saltOf(openDirectory(t, d.redis), "nobody"), saltOf(d, "nobody"))
	if salt := saltOf(d, "nobody"); salt == saltOf(d, "somebody") || salt == saltOf(d, "alice") {
		t.Error("two names have the same salt")
	}
}

func TestPlain(t *testing.T) {
	d := newDirectory(t)
	d.set("alice", "old", users.SHA512)
	plain := Plain(d.CheckPassword)
	expect(t, "first password", send(t, plain, "\x00alice\x00old"), "alice")
	d.set("alice", "secret", users.SHA256)
	for _, message := range []string{"\x00alice\x00secret", "alice\x00alice\x00secret"} {
		expect(t, message, send(t, plain, message), "alice")
	}
	for _, message := range []string{"", "\x00alice\x00old", "\x00alice\x00", "\x00\x00secret", "\x00alice\x00secret\x00", "admin\x00alice\x00secret", "\x00bob\x00secret"} {
		expect(t, message, send(t, plain, message), "rejected")
	}
	expect(t, "padded password", outcome(d.CheckPassword(t.Context(), "alice", "secret\x00")), "rejected")
}

func TestLoginsUseOnlyAFreshCopyOfTheUsers(t *testing.T) {
	d := newDirectory(t)
	d.set("alice", "secret", users.SHA256)
	d.redis.Kill()
	id, err := d.scram(users.SHA256, "alice", "secret", nil)
	must(t, err)
	expect(t, "unknown user without Redis", outcome(d.scram(users.SHA256, "bob", "secret", nil)), "rejected")
	d.now = d.now.Add(3 * time.Second)
	expect(t, "SCRAM", outcome(d.scram(users.SHA256, "alice", "secret", nil)), "unavailable")
	expect(t, "PLAIN", outcome(d.CheckPassword(t.Context(), "alice", "secret")), "unavailable")
	if id.Revoked() {
		t.Error("the outage ended a session")
	}
}

func TestSessionsAndTokensAfterChanges(t *testing.T) {
	d := newDirectory(t)
	d.set("alice", "secret", users.SHA256)
	id, err := d.CheckPassword(t.Context(), "alice", "secret")
	must(t, err)
	token, err := id.IssueToken(time.Hour)
	must(t, err)
	other := openDirectory(t, d.redis)
	expect(t, "another broker", outcome(other.CheckToken(token)), "alice")
	expect(t, "damaged token", outcome(other.CheckToken(token[:len(token)-6]+"AAAAAA")), "rejected")
	other.now = other.now.Add(time.Hour)
	other.refresh()
	expect(t, "expired token", outcome(other.CheckToken(token)), "rejected")

	d.set("alice", "new", users.SHA256)
	expect(t, "token of the old password", outcome(d.CheckToken(token)), "rejected")
	if id.Revoked() {
		t.Error("a new password ended a session")
	}
	d.apply(users.Change{User: "alice", Parameters: users.Parameters{Mechanism: users.SHA256}, Delete: true})
	d.set("alice", "secret", users.SHA256)
	if !id.Revoked() {
		t.Error("the session of a deleted user passed to a new user of that name")
	}
}

func TestDamagedRecordLocksOutOnlyItsUser(t *testing.T) {
	d := newDirectory(t)
	d.redis.Do("HSET", "users", "user:bob", `{"credentials":[{"mechanism":1,"iterations":4096}]}`, "user:eve", "{")
	d.set("alice", "secret", users.SHA256)
	expect(t, "alice", outcome(d.CheckPassword(t.Context(), "alice", "secret")), "alice")
	expect(t, "bob", outcome(d.CheckPassword(t.Context(), "bob", "secret")), "rejected")
	d.set("bob", "secret", users.SHA256)
	expect(t, "bob, created again", outcome(d.CheckPassword(t.Context(), "bob", "secret")), "bob")
}

// No message logs in without the password, which is random. NONCE stands for the server's nonce.
func FuzzMessages(f *testing.F) {
	d := newDirectory(f)
	d.set("alice", rand.Text(), users.SHA256)
	bearer := OAuthBearer(func(_ context.Context, token string) (*security.Identity, error) { return d.CheckToken(token) })
	proof := ",p=" + base64.StdEncoding.EncodeToString(make([]byte, 32))
	f.Add("n,,n=alice,r=x", "c=biws,r=NONCE"+proof)
	f.Add("n,,n=alice,r=x", "c=biws,r=xNONCE"+proof)
	f.Add("\x00alice\x00guess", "")
	f.Add("n,a=alice,\x01auth=Bearer eyJhbGciOiJkaXIiLCJlbmMiOiJBMjU2R0NNIn0..AA.AA.AA\x01\x01", "")
	f.Fuzz(func(t *testing.T, first, second string) {
		for _, m := range []security.Mechanism{SCRAM(users.SHA256, d.Store), Plain(d.CheckPassword), bearer} {
			exchange := m.Start()
			reply, id, err := exchange.Step(t.Context(), []byte(first))
			if err == nil && id == nil {
				nonce, _, _ := strings.Cut(string(reply[2:]), ",")
				_, id, err = exchange.Step(t.Context(), []byte(strings.Replace(second, "NONCE", nonce, 1)))
			}
			expect(t, m.Name, outcome(id, err), "rejected")
		}
	})
}
