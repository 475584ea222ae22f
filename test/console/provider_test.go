package console

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// provider controls npm's oidc-provider, which provider/provider.js sets up. Its host name makes it another site.
type provider struct {
	t     *testing.T
	port  int
	file  string
	state struct {
		IsDown   bool                      `json:"isDown"`
		Accounts map[string]map[string]any `json:"accounts"`
	}
}

// startWithProvider starts the brokers before their provider, and returns the API of the local super user.
func startWithProvider(t *testing.T, profile harness.Profile) (*harness.Production, api, *provider) {
	idp := &provider{t: t, port: redistest.FreePort(t), file: filepath.Join(t.TempDir(), "state.json")}
	idp.state.Accounts = map[string]map[string]any{}
	idp.save()

	profile.FileTier = true
	profile.Args = append(profile.Args,
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin;Group:platform",
		fmt.Sprint("--korvet.console.oidc.issuer=http://localhost:", idp.port),
		"--korvet.console.oidc.client-id=korvet", "--korvet.console.oidc.client-secret=client-secret")
	p, admin := start(t, profile)
	admin.user = "admin"
	harness.CreateUser(t, p.Redis, admin.user, password)
	for _, b := range p.Brokers {
		api{t, b, admin.user}.await("GET /topics", `"topics"`)
	}

	idp.launch(p.Brokers)
	return p, admin, idp
}

func (p *provider) launch(brokers []*harness.Broker) {
	args := []string{filepath.Join(harness.OpenIDProvider(p.t), "provider.js"), strconv.Itoa(p.port), p.file}
	for _, b := range brokers {
		args = append(args, b.URL("/login/callback"))
	}
	node := exec.CommandContext(p.t.Context(), "node", args...)
	node.SysProcAttr = harness.EndWithParent()
	node.Stderr = p.t.Output()
	out, err := node.StdoutPipe()
	check(p.t, err)
	check(p.t, node.Start())
	p.t.Cleanup(func() { _ = node.Wait() }) // The context has killed it.

	for lines := bufio.NewScanner(out); lines.Text() != "ready"; {
		if !lines.Scan() {
			p.t.Fatal("the provider did not start")
		}
	}
}

func (p *provider) save() {
	encoded, err := json.Marshal(p.state)
	check(p.t, err)
	check(p.t, os.WriteFile(p.file+".new", encoded, 0o600))
	check(p.t, os.Rename(p.file+".new", p.file))
}

func (p *provider) set(login, email string, groups ...string) {
	p.state.Accounts[login] = map[string]any{"email": email, "email_verified": true, "groups": groups}
	p.save()
}

func (p *provider) remove(login string) {
	delete(p.state.Accounts, login)
	p.save()
}

func (p *provider) setDown(isDown bool) {
	p.state.IsDown = isDown
	p.save()
}

// signIn goes from the login page through the provider's, in a browser that has a session with neither.
func (b tab) signIn(login string) {
	b.t.Helper()
	b.Browser().MustSetCookies()
	b.click("#sign-on", "Sign in")
	b.submit("#provider", "login", login)
}

// cookies returns the browser's header for the console.
func (b tab) cookies() (header string) {
	for _, c := range b.MustCookies(b.root) {
		header += c.Name + "=" + c.Value + "; "
	}
	return header
}
