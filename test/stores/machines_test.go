package stores

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/test/harness"
)

// patience bounds every wait for a program.
const patience = 3 * time.Minute

// site is three servers and a user's laptop. They know each other by name, and reach nothing else.
type site struct {
	a, b, c, laptop *machine

	network *harness.Network
	bin     string // the first folder in every machine's PATH

	garageServer string // the guide's command, after setUpStore

	// These are set by useAdmin.
	trust *x509.CertPool
	login []kgo.Opt
}

// machine is a network namespace with a home directory. It sees no other machine's.
type machine struct {
	site *site
	id   int
	name string
	home string
	env  []string // of the commands that start from now on
}

// login is the script that runs its arguments on a machine. Its mounts are private to them.
const login = `#!/bin/sh
export HOME=%[1]q
cd "$HOME" && exec %[2]s unshare --mount sh -ec '
  mount --bind "$0" /etc/hosts
  for other in "$HOME"/../*; do [ "$other" -ef "$HOME" ] || mount -t tmpfs none "$other"; done
  exec "$@"' %[3]q "$@"
`

// ssh stands in for that program. It first returns to the test's mounts, where no home directory is hidden.
const ssh = `#!/bin/sh
host=$1
shift
exec nsenter --mount=/proc/%d/ns/mnt "login-$host" sh -c "$*"
`

// newSite returns machines that have korvet, Redis and DuckDB, and run nothing yet.
func newSite(t *testing.T) *site {
	t.Helper()
	if testing.Short() {
		t.Skip("needs network namespaces and object stores")
	}

	homes := t.TempDir()
	s := &site{bin: t.TempDir()}
	s.network = harness.NewNetwork(t, 4)
	s.a = s.newMachine(t, 0, filepath.Join(homes, "a"))
	s.b = s.newMachine(t, 1, filepath.Join(homes, "b"))
	s.c = s.newMachine(t, 2, filepath.Join(homes, "c"))
	s.laptop = s.newMachine(t, 3, filepath.Join(homes, "laptop"))

	hosts := "127.0.0.1 localhost\n"
	for _, m := range append(s.servers(), s.laptop) {
		hosts += s.network.Host(m.id) + " " + m.name + "\n"
	}
	must(t, os.WriteFile(s.hostsFile(), []byte(hosts), 0o644))

	s.addScript(t, "ssh", fmt.Sprintf(ssh, os.Getpid()))
	s.addScript(t, "sudo", "#!/bin/sh\nexec \"$@\"\n") // the test is root, and net.* settings stay in a namespace
	s.addScript(t, "duckdb", "#!/bin/sh\nexec env '"+strings.Join(harness.DuckDB(t), "' '")+"' duckdb \"$@\"\n")
	must(t, os.Symlink(harness.Binary(t), filepath.Join(s.bin, "korvet")))
	return s
}

func (s *site) newMachine(t *testing.T, id int, home string) *machine {
	m := &machine{site: s, id: id, name: filepath.Base(home), home: home, env: []string{
		"PATH=" + s.bin + ":" + os.Getenv("PATH"), "AWS_EC2_METADATA_DISABLED=true", "RUST_LOG=warn", "NO_COLOR=1",
		"KORVET_BROKER_PORT=9092", "KORVET_HTTP_PORT=8080", "KORVET_REDIS_CHILD=true", "KORVET_REDIS_PORT=6379",
		"KORVET_SQL_DUCKDB_DIR=" + harness.InstalledDuckDB(t), "KORVET_ALLOW_ANONYMOUS=true",
	}}
	must(t, os.Mkdir(home, 0o700))
	s.addScript(t, "login-"+m.name, fmt.Sprintf(login, home, strings.Join(s.network.Launcher(id), " "), s.hostsFile()))
	t.Cleanup(func() { s.network.KillProcesses(id) })
	return m
}

func (s *site) servers() []*machine { return []*machine{s.a, s.b, s.c} }

func (s *site) hostsFile() string { return filepath.Join(s.bin, "hosts") }

func (s *site) addScript(t *testing.T, name, script string) {
	must(t, os.WriteFile(filepath.Join(s.bin, name), []byte(script), 0o755))
}

// install gives all machines a program of a store that install.sh knows.
func (s *site) install(t *testing.T, store, program string) {
	t.Helper()
	must(t, os.Symlink(filepath.Join(harness.Store(t, store), program), filepath.Join(s.bin, program)))
}

// distribute copies a file or a folder from the home directory of a to those of the other servers.
func (s *site) distribute(t *testing.T, name string) {
	t.Helper()
	s.a.copyTo(t, s.b, name)
	s.a.copyTo(t, s.c, name)
}

// dial connects the test's own clients to a server, whose name only the machines can resolve.
func (s *site) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := strings.Cut(address, ":")
	for _, m := range s.servers() {
		ip := s.network.Host(m.id)
		if host != m.name && host != ip {
			continue
		}

		conn, err := harness.DialRetriably(ctx, network, net.JoinHostPort(ip, port))
		if err != nil || s.trust == nil {
			return conn, err
		}
		return tls.Client(conn, &tls.Config{RootCAs: s.trust, ServerName: m.name}), nil
	}
	return nil, fmt.Errorf("%s is not on one of the test's servers", address)
}

// useAdmin makes the test's own clients log in as the administrator, whose folder korvet init has made on a.
func (s *site) useAdmin(t *testing.T, folder string) {
	t.Helper()
	s.trust = x509.NewCertPool()
	s.trust.AppendCertsFromPEM([]byte(s.a.run(t, "cat "+folder+"/ca.pem")))
	admin := scram.Auth{User: "admin", Pass: strings.TrimSpace(s.a.run(t, "cat "+folder+"/password"))}
	s.login = []kgo.Opt{kgo.SASL(admin.AsSha256Mechanism())}
}

func (m *machine) shell(script string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(m.site.bin, "login-"+m.name), "bash", "-euo", "pipefail", "-c", script)
	cmd.Env = m.env
	cmd.SysProcAttr = harness.EndWithParent()
	return cmd
}

// try runs a script and returns its standard output.
func (m *machine) try(script string) (string, error) {
	cmd := m.shell(script)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("on %s: %s: %w\n%s%s", m.name, script, err, out, &stderr)
	}
	return string(out), err
}

// run is try for a script that must succeed.
func (m *machine) run(t *testing.T, script string) string {
	t.Helper()
	out, err := m.try(script)
	must(t, err)
	return out
}

// await repeats a script until it succeeds.
func (m *machine) await(t *testing.T, script string) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(300 * time.Millisecond) {
		_, err := m.try(script)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", patience, err)
		}
	}
}

// awaitReady waits for the machine's broker.
func (m *machine) awaitReady(t *testing.T) {
	t.Helper()
	url := "http://localhost:8080/readyz"
	if m.site.trust != nil {
		url = "--insecure https://localhost:8080/readyz"
	}
	m.await(t, "curl -sS --fail-with-body "+url)
}

// start runs a script whose last line is a server. stop sends it SIGTERM and waits. A failed test shows its log's end.
func (m *machine) start(t *testing.T, script string) (stop func()) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()

	lastLine := strings.LastIndexByte(strings.TrimRight(script, "\n"), '\n') + 1
	cmd := m.shell(script[:lastLine] + "exec " + script[lastLine:])
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())

	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended already
		_ = cmd.Wait()
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("on %s: %s\n%s", m.name, script, text[max(0, len(text)-4000):])
		}
	})
	return func() {
		must(t, cmd.Process.Signal(syscall.SIGTERM))
		must(t, cmd.Wait())
	}
}

// powerOff kills all processes of a server. The other machines get no answer from it, not even a reset of their
// connections, until powerOn. That starts no process.
func (m *machine) powerOff() (powerOn func()) {
	var routes []harness.Route
	for _, other := range append(m.site.servers(), m.site.laptop) {
		routes = append(routes, harness.Route{From: m.id, To: other.id})
	}

	powerOn = m.site.network.Cut(routes...)
	m.site.network.KillProcesses(m.id)
	return powerOn
}

func (m *machine) write(t *testing.T, name, content string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(m.home, name), []byte(content), 0o600))
}

func (m *machine) copyTo(t *testing.T, other *machine, name string) {
	t.Helper()
	must(t, exec.Command("cp", "-a", filepath.Join(m.home, name), other.home).Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
