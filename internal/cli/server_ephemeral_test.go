package cli

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/servercmd"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness/latency"
)

// ephemeral is a server that has printed its addresses.
type ephemeral struct {
	*running
	serve.Addresses
}

// startEphemeral starts a server on free ports, whose temporary directory is in the home.
func (h home) startEphemeral(variables []string, flags ...string) ephemeral {
	h.t.Helper()
	cmd := h.command(append([]string{"server", "--ephemeral", "--korvet.broker.port=0"}, flags...)...)
	cmd.Env = append(cmd.Env, "TMPDIR="+h.dir)
	cmd.Env = append(cmd.Env, variables...)
	var line output
	cmd.Stdout = &line
	e := ephemeral{running: h.startCommand(cmd)}
	eventually(h.t, "the addresses; the log:\n", e.out, func() bool { return strings.HasSuffix(line.String(), "\n") })
	if err := json.Unmarshal([]byte(line.String()), &e.Addresses); err != nil {
		h.t.Fatalf("the server printed %s: %v", &line, err)
	}
	return e
}

func (e ephemeral) redisResponds() bool {
	_, address, _ := strings.Cut(e.Redis, "@")
	c, err := net.Dial("tcp", address)
	if err != nil {
		return false
	}
	_ = c.Close()
	return true
}

func (h home) entries() (names []string) {
	entries, err := os.ReadDir(h.dir)
	if err != nil {
		h.t.Fatal(err)
	}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

func TestEphemeralServersAreSeparateAndLeaveNothing(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	stopped, killed := h.startEphemeral(nil), h.startEphemeral(nil)
	if !strings.HasPrefix(stopped.BootstrapServers, "127.0.0.1:") || !strings.HasPrefix(stopped.Console, "http://127.0.0.1:") {
		t.Errorf("addresses %+v, want loopback", stopped.Addresses)
	}
	if code, _, stderr := h.run("topics", "create", "events", "--table", "json", "-b", stopped.BootstrapServers); code != 0 {
		t.Fatal(stderr)
	}
	if code, out, stderr := h.run("topics", "list", "-b", killed.BootstrapServers); code != 0 || out != "" {
		t.Errorf("the other server lists %s%s", out, stderr)
	}
	for _, url := range []string{stopped.SchemaRegistry + "/subjects", stopped.Catalog + "/v1/config"} {
		if code, body := get(url); code != 200 {
			t.Errorf("%s: %d %s", url, code, body)
		}
	}

	killed.interrupt(syscall.SIGKILL)
	eventually(t, "the end of the killed server's Redis and directory", killed.out, func() bool {
		_, err := os.Stat(killed.DataDir)
		return os.IsNotExist(err) && !killed.redisResponds()
	})
	if !stopped.redisResponds() {
		t.Error("the clean-up has ended the Redis of a running server")
	}
	if code := stopped.interrupt(syscall.SIGTERM); code != 0 || stopped.out.String() != "" {
		t.Errorf("exit %d, said %s, want a quiet end", code, stopped.out)
	}
	if left := h.entries(); len(left) > 0 || stopped.redisResponds() {
		t.Errorf("left behind: %v; Redis responds: %v", left, stopped.redisResponds())
	}
}

func TestAnEphemeralServerRemovesLeftoversButNothingElse(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	leftover, unrelated := filepath.Join(h.dir, "korvet-ephemeral-1"), filepath.Join(h.dir, "unrelated")
	for _, dir := range []string{leftover, unrelated} {
		if err := os.MkdirAll(filepath.Join(dir, "tier"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(unrelated, filepath.Join(h.dir, "korvet-ephemeral-2")); err != nil {
		t.Fatal(err)
	}
	h.startEphemeral(nil)
	if _, err := os.Stat(leftover); !os.IsNotExist(err) {
		t.Errorf("the leftover: %v, want it removed", err)
	}
	if _, err := os.Stat(filepath.Join(unrelated, "tier")); err != nil {
		t.Error(err)
	}
}

func TestAnEphemeralServerNeverUsesTheDevelopersStorage(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	redis := redistest.Start(t)
	tier := filepath.Join(h.dir, "lake")
	if err := os.WriteFile(filepath.Join(h.dir, "korvet.yml"), []byte("korvet.unknown: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e := h.startEphemeral([]string{"KORVET_REDIS_URI=" + redis.URI(), "KORVET_STORAGE_REMOTE_PATH=file://" + tier})
	e.says("KORVET_REDIS_URI (environment) is ignored")
	e.says("korvet.yml is ignored")
	if code, _, stderr := h.run("topics", "create", "events", "--table", "json", "-b", e.BootstrapServers); code != 0 {
		t.Fatal(stderr)
	}
	if keyspace := redis.Text("INFO", "keyspace"); strings.Contains(keyspace, "db0") {
		t.Errorf("the developer's Redis has keys: %s", keyspace)
	}
	if _, err := os.Stat(tier); !os.IsNotExist(err) {
		t.Errorf("the developer's tier: %v, want it untouched", err)
	}

	code, _, stderr := h.run("server", "--ephemeral", "--korvet.broker.port=0", "--korvet.redis.uri="+redis.URI())
	if code == 0 || !strings.Contains(stderr, "cannot be used with --ephemeral") {
		t.Errorf("with a flag for Redis: exit %d, said %s", code, stderr)
	}
}

func TestAnEphemeralServerWorksBehindAMappedPort(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	inner := freePort(t)
	mapping, err := latency.Start("127.0.0.1:"+inner, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer mapping.Close()
	_, outer, _ := net.SplitHostPort(mapping.Addr())
	e := h.startEphemeral(nil, "--korvet.broker.port="+inner, "--korvet.http.port=0", "--korvet.broker.advertised-port="+outer)
	if e.BootstrapServers != mapping.Addr() {
		t.Fatalf("the server names %s, want %s", e.BootstrapServers, mapping.Addr())
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(e.BootstrapServers), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "events"}).FirstErr(); err != nil {
		t.Error(err)
	}
}

func TestServerHelpNamesTenSettingsThatExist(t *testing.T) {
	reference, err := os.ReadFile("../../docs/reference/settings.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := regexp.MustCompile(`(?m)^  --(korvet\S+)=`).FindAllStringSubmatch(servercmd.New(&process.Env{}).Long, -1)
	if len(listed) != 10 {
		t.Errorf("the help lists %d settings", len(listed))
	}
	for _, setting := range listed {
		if !strings.Contains(string(reference), "| `"+setting[1]+"` |") {
			t.Errorf("%s is not a setting", setting[1])
		}
	}
}
