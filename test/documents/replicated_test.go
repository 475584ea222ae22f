package documents

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// guideMachine is a home directory with ports of its own.
type guideMachine struct {
	ports
	dir  string
	env  []string
	stop func()
}

func (m *guideMachine) shell(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = m.dir
	cmd.Env = slices.Concat(m.variables(), m.env, []string{"HOME=" + m.dir, "PATH=" + m.dir + ":" + os.Getenv("PATH")})
	return cmd
}

func (m *guideMachine) run(t *testing.T, script string) string {
	t.Helper()
	cmd := m.shell(script)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s%v: %s%s", script, err, out, &stderr)
	}
	return string(out)
}

func newGuideMachine(t *testing.T) *guideMachine {
	m := &guideMachine{ports: freePorts(t), dir: t.TempDir()}
	m.env = []string{"KORVET_SQL_DUCKDB_DIR=" + harness.InstalledDuckDB(t)}
	if err := os.Symlink(harness.Binary(t), filepath.Join(m.dir, "korvet")); err != nil {
		t.Fatal(err)
	}
	return m
}

// start runs a script whose last line is a server.
func (m *guideMachine) start(t *testing.T, script string) {
	t.Helper()
	m.stop = program.Start(t, m.shell(strings.Replace(script, "korvet server", "exec korvet server", 1)))
}

// guideCluster is the machines a, b and c of the guides. Variables give them ports on loopback instead of those names.
type guideCluster []*guideMachine

var machineNames = []string{"a", "b", "c"}

func newGuideCluster(t *testing.T) (machines guideCluster) {
	var peers []string
	for range machineNames {
		m := newGuideMachine(t)
		machines = append(machines, m)
		peers = append(peers, "localhost:"+m.peer)
	}
	for _, m := range machines {
		m.env = append(m.env, "KORVET_PEERS="+strings.Join(peers, ","))
	}
	return machines
}

// distribute gives each machine its own folder from one of a's, in the folder to.
func (c guideCluster) distribute(t *testing.T, from, to string) {
	for id, m := range c {
		target := filepath.Join(m.dir, to, machineNames[id])
		source := filepath.Join(c[0].dir, from, machineNames[id])
		if source != target {
			m.run(t, fmt.Sprintf("mkdir -p %q && cp -a %q %q", filepath.Dir(target), source, target))
		}
	}
}

// requireLogins points a's profile at the cluster, and checks that no machine serves a stranger.
func (c guideCluster) requireLogins(t *testing.T, authority string) {
	c[0].run(t, "korvet profile set a -b localhost:"+c[0].kafka)
	for _, m := range c {
		anonymous := "curl -s -o /dev/null -w '%{http_code}' --cacert " + authority + " https://localhost:" + m.http + "/api/v1/topics"
		if got := c[0].run(t, anonymous); got != "401" {
			t.Errorf("a request without a login got %s", got)
		}
	}
}

func TestReplicatedGuide(t *testing.T) {
	t.Parallel()
	machines := newGuideCluster(t)
	a := machines[0]
	steps := harness.GuideSteps(read(t, "../../docs/guides/replicated.md"))

	a.run(t, steps.Next(t, "korvet init cluster"))
	machines.distribute(t, "cluster", ".")
	install := steps.Next(t, "--from b")
	for id, m := range machines {
		m.start(t, strings.Replace(install, "--from b", "--from "+machineNames[id], 1))
	}
	for _, m := range machines {
		program.AwaitOK(t, "https://127.0.0.1:"+m.http+"/readyz")
	}

	machines.requireLogins(t, "cluster/admin/ca.pem")
	got := a.run(t, steps.Next(t, "create-app"))
	if strings.Count(got, "follower") < 2 || !strings.Contains(got, "sasl.username=shop") {
		t.Errorf("got %s", got)
	}
}

func TestSecuringARunningCluster(t *testing.T) {
	t.Parallel()
	machines := newGuideCluster(t)
	a := machines[0]
	server := func(id int) string {
		return fmt.Sprintf("korvet server --korvet.broker.id=%d --korvet.peer-secret-file=secret", id)
	}
	for id, m := range machines {
		write(t, filepath.Join(m.dir, "secret"), "7c1e5b09a4d83f62e0b7915dc48a36f2")
		m.start(t, server(id))
	}
	for _, m := range machines {
		program.AwaitOK(t, "http://127.0.0.1:"+m.http+"/readyz")
	}
	a.run(t, "echo hello | korvet produce sales -b localhost:"+a.kafka)

	_, text, _ := strings.Cut(read(t, securityGuide), "\n## An installation that has data\n")
	steps := harness.GuideSteps(text)
	a.run(t, steps.Next(t, "korvet init cluster"))
	machines.distribute(t, "secure", "secure")
	settings := steps.Next(t, "tls: true")
	for id, m := range machines {
		write(t, filepath.Join(m.dir, "korvet.yml"), strings.ReplaceAll(settings, "/a/", "/"+machineNames[id]+"/"))
		m.stop()
		m.start(t, server(id))
		program.AwaitOK(t, "https://127.0.0.1:"+m.http+"/readyz")
	}

	machines.requireLogins(t, "secure/admin/ca.pem")
	if got := a.run(t, "korvet consume sales --exit-at-end"); got != "hello\n" {
		t.Errorf("the administrator got %q", got)
	}
}
