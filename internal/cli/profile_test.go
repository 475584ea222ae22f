package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

// account runs commands in this process, with a home directory of its own. Leading words like A=b are variables.
type account struct {
	t    *testing.T
	home string
}

// expect checks the exit code, and a pattern in standard output, "|" and standard error.
func (a account) expect(line string, wantCode int, pattern string) {
	a.t.Helper()
	args, vars := strings.Fields(line), []string{"HOME=" + a.home}
	for ; strings.Contains(args[0], "="); args = args[1:] {
		vars = append(vars, args[0])
	}
	var o, e output
	code := Run(args, vars, strings.NewReader(`"string"`), &o, &e)
	if got := o.String() + "|" + e.String(); code != wantCode || !regexp.MustCompile("(?s)"+pattern).MatchString(got) ||
		strings.Contains(got, "Sesame") {
		a.t.Errorf("%s: exit %d, want %d and %q:\n%s", line, code, wantCode, pattern, got)
	}
}

func (a account) file(name string) string {
	return filepath.Join(a.home, ".config/korvet/profiles", name+".properties")
}

func TestAProfileReplacesTheFlagsOfASecuredCluster(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ca, httpPort, closed := securitytest.NewCA(t), freePort(t), "127.0.0.1:"+freePort(t)
	cert, key := ca.Issue("localhost")
	redis, password := "--korvet.redis.uri="+redistest.Start(t).URI(), securitytest.WriteFile(t, `Sesame \ ${é}=#`)
	expectArgs(t, exitOK, "Created", "users", "create", "admin", "--password-file", password, redis)
	s, _ := startShell(t, redis, "--korvet.broker.sasl.enabled", "--korvet.http.port="+httpPort,
		"--korvet.http.tls", "--korvet.broker.tls", "--korvet.broker.cert-file="+cert, "--korvet.broker.key-file="+key)
	a := account{t, t.TempDir()}
	a.expect("profile create prod -b "+s.address+" --schema-registry 127.0.0.1:"+httpPort+" --tls-ca-file "+ca.File+
		" --sasl-username admin --sasl-password-file "+password, exitOK, "Saved profile prod .* now use profile prod")
	a.expect("profile create off -b "+closed+" --schema-registry "+closed, exitOK, "--profile off")
	if err := os.Remove(password); err != nil {
		t.Fatal(err)
	}

	a.expect("topics create orders", exitOK, `created.*\|$`)
	a.expect("produce orders", exitOK, "1 record")
	a.expect("consume orders -e", exitOK, `^"string"\n\|$`)
	a.expect("schemas register names - --type avro", exitOK, `version 1 .*\|$`)
	a.expect("users list", exitOK, "admin")
	a.expect("KORVET_PROFILE=off migrate --run --topic orders --to copy --stop-when-caught-up --profile prod --to-profile prod",
		exitOK, "")
	a.expect("consume copy -e", exitOK, `^"string"\n`)
	a.expect("__complete schemas get n", exitOK, "^names\n:4\n")
	a.expect("topics list -b "+strings.Replace(s.address, "127.0.0.1", "localhost", 1), exitOK, "orders\n")

	a.expect("topics list -b "+closed, exitError, closed+".*profile prod is for other brokers")
	a.expect("KORVET_BOOTSTRAP_SERVER="+closed+" topics list", exitError, "no broker answers on "+closed)
	a.expect("KORVET_PROFILE=off topics list", exitError, closed+`.*\(profile off\)`)
	a.expect("KORVET_PROFILE=off KORVET_BOOTSTRAP_SERVER="+closed+" topics list --profile prod", exitOK, "orders\n")
	a.expect("topics list --sasl-username bob", exitUsage, "needs a user name and a password")
	a.expect("topics list --profile absent", exitUsage, `no profile "absent"`)

	const from = ` \(profile prod\)\n$`
	a.expect("topics trim orders --keep 0 --dry-run", exitOK, `\|$`)
	a.expect("topics delete orders", exitOK, `^topic orders deleted\n\|korvet: acting on cluster `+s.address+from)
	a.expect("schemas delete names --json", exitOK,
		`^\{.*\}\n\|korvet: acting on registry https://127.0.0.1:`+httpPort+from)
	a.expect("users delete nobody --if-exists "+redis, exitOK, `^\|korvet: acting on Redis redis://127.0.0.1:`)
}

func TestProfilesAreManagedWithoutABroker(t *testing.T) {
	t.Parallel()
	a, closed := account{t, t.TempDir()}, "127.0.0.1:"+freePort(t)
	login := " --sasl-username ann --sasl-password-file " + securitytest.WriteFile(t, "Sesame\n")
	a.expect("profile list --json", exitOK, `^\[\]`)
	a.expect("profile create ../a -b "+closed, exitUsage, "cannot be named")
	a.expect("profile create a -b host:port", exitUsage, "host:port")
	a.expect("profile create a --sasl-username ann", exitUsage, "needs a user name and a password")
	a.expect("profile create a --sasl-username ann --sasl-password-file "+securitytest.WriteFile(t, "Sesame "),
		exitError, "sasl.password cannot be saved")
	a.expect("KORVET_BOOTSTRAP_SERVER=other profile create a --tls -b "+closed+login, exitOK, "takes precedence")
	a.expect("profile create a", exitError, "exists")
	a.expect("profile create b --profile a --tls=false --sasl-token-file token.txt", exitOK, "Saved")
	a.expect("profile list", exitOK, `\* +a +`+closed+` +yes +ann\n +b +`+closed+` +no +OAUTHBEARER\n\|$`)
	a.expect("profile show b", exitOK, "=file:/.*/token.txt\nsecurity.protocol=SASL_PLAINTEXT\n")
	a.expect("profile set a --sasl-mechanism plain --schema-registry "+closed, exitOK, "Saved")
	a.expect("profile show", exitOK, `sasl.mechanism=plain\nsasl.password=\*+\nsasl.username=ann\n.*SASL_SSL\n\|$`)
	a.expect("__complete topics list --profile b", exitOK, "^b\n:4\n")

	for path, want := range map[string]os.FileMode{a.file("a"): 0o600, filepath.Dir(a.file("a")): 0o700} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v", path, info, err)
		}
	}
	if err := os.Chmod(a.file("a"), 0o644); err != nil {
		t.Fatal(err)
	}
	a.expect("profile show a", exitOK, "chmod 600")
	if err := os.WriteFile(a.file("b"), []byte("brokers: "+closed+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a.expect("topics list --profile b", exitUsage, "no line bootstrap.servers")
	a.expect("profile delete a", exitOK, "Deleted")
	a.expect("profile show", exitError, "no profile is current")
	a.expect("profile use a", exitError, `no profile "a"`)
}

func TestAProfilesLoginIsSentOnlyToItsOwnHosts(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, _, _ := r.BasicAuth()
		fmt.Fprintf(w, `[{"subject":"seen-by-%s","version":1,"id":1,"schema":"1"}]`, user)
	}))
	defer registry.Close()
	a, list := account{t, t.TempDir()}, "schemas list --schema-registry "+registry.URL
	a.expect("profile create a -b broker.invalid --sasl-username ann --sasl-password-file "+
		securitytest.WriteFile(t, "Sesame"), exitOK, "Saved")
	a.expect(list, exitOK, "seen-by- .*profile a is not sent to")
	a.expect(list+" --profile a", exitOK, "seen-by-ann")
	a.expect("profile set a --schema-registry "+registry.URL, exitOK, "Saved")
	a.expect("schemas list", exitOK, "seen-by-ann")
}
