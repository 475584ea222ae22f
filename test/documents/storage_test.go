package documents

import (
	"context"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// typed is a command from a page, and the text that its output must contain.
type typed struct{ command, output string }

// commandsOf returns the commands in a page's table of commands, in order: `command`, or `command`: `part of its
// output`.
func commandsOf(page string) []typed {
	var all []typed
	form := regexp.MustCompile("`((?:redis-cli|korvet|curl) [^`]+)`(?:: `([^`]+)`)?")
	_, table, _ := strings.Cut(page, "| Command and part of its output |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, found := range form.FindAllStringSubmatch(table, -1) {
		all = append(all, typed{command: strings.ReplaceAll(found[1], `\|`, "|"), output: found[2]})
	}
	return all
}

func TestRedisAndKorvetCommandsShowTheDocumentedStorage(t *testing.T) {
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.worker.tick-interval=1s", "--korvet.storage.worker.lease-duration=5s"}})
	run := runner(t, b)
	page := read(t, "testdata/storage-tour.md")
	begin(t, page, run)
	redistest.Eventually(t, "a sealed segment", func() bool {
		reply := b.Redis.Do("EXISTS", "korvet:storage:segment:{"+stream+"}:0")
		n, err := reply.ToInt64()
		return err == nil && n == 1
	})
	// These check what the page's text says about the same topics.
	registry := "korvet:storage:segments:{" + stream + "}"
	checkOutputs(t, run, []typed{
		{"redis-cli XLEN " + stream, ""},
		{"redis-cli EXISTS " + stream + " " + sealedStream, "2"},
		{"redis-cli HGET " + registry + " open", ""},
		{"redis-cli HGET " + registry + " s:0", "sealed 0 "},
		{"redis-cli HMGET " + registry + " open tiered local", ""},
		{"redis-cli TYPE " + sealedStream, "stream"},
		{"redis-cli OBJECT IDLETIME " + sealedStream, ""},
		{"redis-cli INFO commandstats", "cmdstat_xadd"},
		{"redis-cli XRANGE korvet:storage:local:payments:0 - + COUNT 1", "timestamp"},
		{"redis-cli XRANGE korvet:storage:local:events:0 - + COUNT 1", "value"},
		{"redis-cli XREVRANGE korvet:storage:local:events:0 + - COUNT 1", "value"},
		{"redis-cli MEMORY USAGE korvet:storage:local:events:0 SAMPLES 0", ""},
		{"redis-cli STRLEN korvet:storage:zdict:events", ""},
		{"bin/korvet topics --alter --topic payments --config compression.type=lz4", "altered"},
		{"bin/korvet topics --describe --topic payments", "compression.type=lz4"},
	})
	try(t, page, 20, run)
}

// runner returns a function that runs a page's commands against a broker.
func runner(t *testing.T, b *harness.Broker) func(script string) (string, error) {
	t.Helper()
	_, redisPort, err := net.SplitHostPort(b.RedisAddr)
	if err != nil {
		t.Fatal(err)
	}
	korvet := korvetAt(t, b)
	tables := " --korvet.redis.uri=redis://" + b.RedisAddr
	redisCLI := "redis-cli -e -p " + redisPort
	return func(script string) (string, error) {
		script = strings.NewReplacer(
			"korvet tables list", korvet+" tables list"+tables, "korvet tables describe", korvet+" tables describe"+tables,
			"korvet tables verify", korvet+" tables verify"+tables, "korvet tables erase", korvet+" tables erase"+tables,
			"korvet tables rewrite", korvet+" tables rewrite"+tables, "korvet cluster info", korvet+" cluster info"+tables,
			"korvet doctor", korvet+" doctor"+tables+" --korvet.http.port=0 --bootstrap-server "+b.Addr,
			"korvet backup create", korvet+" backup create"+tables, "korvet topics stats", korvet+" topics stats"+tables,
			"korvet redis cli", redisCLI, "korvet ", korvet+" ",
			"redis://localhost:6379", "redis://"+b.RedisAddr, "localhost:9092", b.Addr, "localhost:8080", b.HTTPAddr, "redis-cli", redisCLI,
		).Replace(strings.ReplaceAll(script, "bin/korvet ", "korvet "))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script).CombinedOutput()
		return string(out), err
	}
}

// begin runs the blocks of commands that a page begins with.
func begin(t *testing.T, page string, run func(string) (string, error)) {
	t.Helper()
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no setup commands")
	}
	for _, block := range blocks {
		if out, err := run(block[1]); err != nil {
			t.Fatalf("%s: %v: %s", block[1], err, out)
		}
	}
}

// try runs the commands in a page's tables.
func try(t *testing.T, page string, atLeast int, run func(string) (string, error)) {
	t.Helper()
	commands := commandsOf(page)
	if len(commands) < atLeast {
		t.Fatalf("found only %d commands", len(commands))
	}
	checkOutputs(t, run, commands)
}

// checkOutputs runs each command and requires its output to contain the expected text.
func checkOutputs(t *testing.T, run func(string) (string, error), commands []typed) {
	t.Helper()
	for _, c := range commands {
		out, err := run(c.command)
		if c.output == "" && err != nil || strings.TrimSpace(out) == "" || !strings.Contains(out, c.output) {
			t.Errorf("%s: %v, printed %s where the page has %q", c.command, err, out, c.output)
		}
	}
}
