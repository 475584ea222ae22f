package documents

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// guideMachine is a home directory with ports of its own.
type guideMachine struct {
	ports
	dir  string
	stop func()
}

func (m *guideMachine) shell(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = m.dir
	cmd.Env = append(m.variables(), "HOME="+m.dir, "PATH="+m.dir+":"+os.Getenv("PATH"))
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

func (m *guideMachine) start(t *testing.T, command string, id int) {
	t.Helper()
	m.stop = program.Start(t, m.shell("exec "+strings.Replace(command, "broker.id=0", "broker.id="+strconv.Itoa(id), 1)))
}

// The page's commands run as written, but for the machines' names and ports.
func TestReplicatedGuide(t *testing.T) {
	t.Parallel()
	var machines []*guideMachine
	names := []string{"DNS:a,DNS:b,DNS:c", "DNS:localhost"}
	for _, name := range []string{"a", "b", "c"} {
		m := &guideMachine{ports: freePorts(t), dir: t.TempDir()}
		if err := os.Symlink(harness.Binary(t), filepath.Join(m.dir, "korvet")); err != nil {
			t.Fatal(err)
		}
		machines = append(machines, m)
		names = append(names, name+":9092", "localhost:"+m.kafka, name+":9093", "localhost:"+m.peer)
	}
	steps := harness.GuideSteps(strings.NewReplacer(names...).Replace(read(t, "../../docs/guides/replicated.md")))
	a := machines[0]
	distribute := func(file string) {
		for _, m := range machines[1:] {
			write(t, filepath.Join(m.dir, file), read(t, filepath.Join(a.dir, file)))
		}
	}

	a.run(t, steps.Next(t, "> secret"))
	distribute("secret")
	server := steps.Next(t, "korvet server")
	for id, m := range machines {
		m.start(t, server, id)
	}
	for _, m := range machines {
		program.AwaitOK(t, "http://127.0.0.1:"+m.http+"/readyz")
	}

	a.run(t, steps.Next(t, "openssl req"))
	distribute("broker.pem")
	distribute("broker.key")
	noBroker := "export KORVET_BOOTSTRAP_SERVER=127.0.0.1:" + freePort(t) + "\n" // so it must reach Redis
	a.run(t, noBroker+steps.Next(t, "users create admin"))
	settings := steps.Next(t, "tls: true")
	for id, m := range machines {
		write(t, filepath.Join(m.dir, "korvet.yml"), settings)
		m.stop()
		m.start(t, server, id)
		program.AwaitOK(t, "https://127.0.0.1:"+m.http+"/readyz")
	}
	a.run(t, steps.Next(t, "acls add"))
	if got := a.run(t, steps.Next(t, "korvet produce")); got != "hello\nsales\n" {
		t.Errorf("the application got %q", got)
	}
	for _, m := range machines {
		anonymous := "curl -s -o /dev/null -w '%{http_code}' --cacert ca.pem https://localhost:" + m.http + "/api/v1/topics"
		if got := a.run(t, anonymous); got != "401" {
			t.Errorf("a request without a login got %s", got)
		}
	}
}
