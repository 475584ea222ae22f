package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func TestTheSnapshotIsNamedWhenAppendOnlyHasEmptiedRedis(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	redis := redistest.Start(t, "--save", "3600 1")
	snapshot := filepath.Join(redis.Dir(), "dump.rdb")
	h := newHome(t)
	port := freePort(t)
	s := shell{t, "127.0.0.1:" + port}
	server := append(h.flags(port, freePort(t)),
		"--korvet.redis.uri="+redis.URI(), "--korvet.storage.remote.path=file://"+t.TempDir())
	settings := strings.Join(server[1:], " ")

	broker := h.start(server...)
	broker.says("serving Kafka clients")
	s.expect("kept", "produce orders", exitOK)
	broker.interrupt(syscall.SIGTERM) // It writes a backup, so an empty Redis is refused.
	broker = h.start(server...)
	broker.says("serving Kafka clients")

	redis.RestartWith("--appendonly", "yes")
	broker.says(snapshot)
	s.expect("", "doctor --timeout 2s "+settings, exitError, "dump.rdb", "copy that file now")
	s.expect("", "recover --dry-run "+settings, exitOK, "dump.rdb")
	broker.interrupt(syscall.SIGKILL)
	if code, out, log := h.run(server...); code != exitError || !strings.Contains(out+log, snapshot) {
		t.Errorf("a start exits with %d:\n%s%s", code, out, log)
	}

	// These are the steps of the guide.
	saved := securitytest.ReadFile(t, snapshot)
	redis.Shutdown()
	if err := os.WriteFile(snapshot, []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	redis.RestartWith("--appendonly", "no")
	redis.Do("CONFIG", "SET", "appendonly", "yes")
	redistest.Eventually(t, "the rewrite", func() bool { return redis.Info("aof_rewrite_in_progress") == "0" })
	redis.RestartWith("--appendonly", "yes")

	h.start(server...).says("serving Kafka clients")
	s.prints("consume orders --exit-at-end", "kept\n")
}
