package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/security/securitytest"
)

// directoryBroker runs on a data directory. Its defaults lead to it.
type directoryBroker struct {
	*running
	defaults
}

func (h home) startOnDirectory(name string) directoryBroker {
	dir := filepath.Join(h.dir, name)
	kafka, http := freePort(h.t), freePort(h.t)
	settings := securitytest.WriteFile(h.t, "korvet.redis.child: true\nkorvet.redis.data-dir: "+dir)
	server := h.start("server", "--config", settings, "--korvet.broker.host=127.0.0.1", "--korvet.broker.port="+kafka,
		"--korvet.http.host=127.0.0.1", "--korvet.http.port="+http)
	server.says("serving Kafka clients")
	return directoryBroker{server, defaults{"127.0.0.1:" + kafka, "http://127.0.0.1:" + http, settings}}
}

func TestACommandForACopyLeavesTheOriginalAlone(t *testing.T) {
	skipIfShort(t)
	h := newHome(t)
	original := h.startOnDirectory("original")
	expect := func(want, format string, args ...any) {
		t.Helper()
		line := fmt.Sprintf(format, args...)
		said, err := original.run(t, line)
		if got := fmt.Sprint(said, "error: ", err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	const succeeds, refused = "error: <nil>", "one is a copy of the other"

	expect(succeeds, "topics create restored")
	expect(succeeds, "topics create copied")
	expect(succeeds, "backup create %s/backups", h.dir)
	_, out, stderr := h.run("backup", "restore", "backups", "--data-dir", "restored", "--korvet.redis.child=true")
	if !strings.Contains(out, "--korvet.broker.host=127.0.0.1 --korvet.broker.port=19092 --korvet.http.host=127.0.0.1") {
		t.Errorf("the restore's start command is not for a rehearsal: %s%s", out, stderr)
	}

	original.interrupt(syscall.SIGTERM)
	if err := os.CopyFS(h.dir+"/copied", os.DirFS(h.dir+"/original")); err != nil {
		t.Fatal(err)
	}
	copies := map[string]directoryBroker{"restored": h.startOnDirectory("restored"), "copied": h.startOnDirectory("copied")}
	expect("whose Redis is not running", "KORVET_BOOTSTRAP_SERVER=%s recover", copies["copied"].kafka)
	original = h.startOnDirectory("original")

	for name, other := range copies {
		expect("acting on registry "+other.http, "schemas delete s -b %s", other.kafka)
		expect(refused, "KORVET_SCHEMA_REGISTRY=%s schemas delete s -b %s", original.http, other.kafka)
		expect(refused, "KORVET_SCHEMA_REGISTRY=%s topics delete %s", other.http, name)
		expect(refused, "KORVET_SCHEMA_REGISTRY=%s upgrade", other.http)
		expect(refused, "KORVET_BOOTSTRAP_SERVER=%s upgrade", other.kafka)

		const move = "migrate --run --keep-offsets --stop-when-caught-up --topics %s -b %s --to-bootstrap-server %s"
		expect(succeeds, "topics delete %s", name)
		expect(succeeds, move, name, other.kafka, original.kafka)
		expect("the same cluster", move, name, other.kafka, strings.Replace(other.kafka, "127.0.0.1", "localhost", 1))
	}
	expect(succeeds, "KORVET_BOOTSTRAP_SERVER=%s upgrade", original.kafka)
}
