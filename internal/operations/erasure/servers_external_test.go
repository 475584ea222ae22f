package erasure

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestASnapshotIsRewrittenIfRedisHasStartedFromIt(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t, "--appendonly", "no", "--save", "")
	if redis.Info("rdb_last_load_keys_loaded") == "" {
		t.Skip("needs Redis 7")
	}
	server := externalServer(redisconn.Options{Network: "tcp", Address: redis.Addr(), DialTimeout: time.Minute}, 0)
	if _, err := server.Rewrite(t.Context()); !errors.Is(err, ErrNoFiles) {
		t.Fatalf("before the first snapshot: %v", err)
	}

	redis.Do("SET", "customer", "zq4711")
	redis.Do("SAVE")
	redis.Kill()
	redis.Restart()
	redis.Do("DEL", "customer")
	if _, err := server.Rewrite(t.Context()); err != nil {
		t.Fatal(err)
	}

	snapshot, err := os.ReadFile(filepath.Join(redis.Dir(), "dump.rdb"))
	if err != nil || bytes.Contains(snapshot, []byte("zq4711")) {
		t.Errorf("the snapshot is %q: %v", snapshot, err)
	}
}

// A server with an append-only file ignores a snapshot at its start, so none of its counters shows one.
func TestFilesOfAnEarlierRunAreRewrittenOrReported(t *testing.T) {
	t.Parallel()
	for name, seesDirectory := range map[string]bool{"local": true, "remote": false} {
		t.Run(name, func(t *testing.T) {
			redis := redistest.Start(t, "--appendonly", "yes", "--save", "")
			redis.Do("SET", "customer", "zq4711")
			redis.Do("SAVE")
			redis.Kill()
			redis.Restart()
			redis.Do("DEL", "customer")

			var want []string
			if seesDirectory && runtime.GOOS == "linux" {
				want = []string{filepath.Join(redis.Dir(), "temp-17.rdb")}
				if err := os.WriteFile(want[0], []byte("zq4711"), 0o600); err != nil {
					t.Fatal(err)
				}
			} else {
				redis.Do("ACL", "SETUSER", "default", "-config")
			}

			server := externalServer(redisconn.Options{Network: "tcp", Address: redis.Addr(), DialTimeout: time.Minute}, 0)
			copies, err := server.Rewrite(t.Context())
			if err != nil || !slices.Equal(copies, want) {
				t.Errorf("the copies are %v, %v; want %v", copies, err, want)
			}
			snapshot, err := os.ReadFile(filepath.Join(redis.Dir(), "dump.rdb"))
			if err != nil || bytes.Contains(snapshot, []byte("zq4711")) {
				t.Errorf("the snapshot is %q: %v", snapshot, err)
			}
		})
	}
}
