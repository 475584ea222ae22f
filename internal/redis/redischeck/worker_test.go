package redischeck

import (
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestWorkerFindings(t *testing.T) {
	const lease = "HSET korvet:storage:worker owner 1/a until "
	for _, c := range []struct {
		setup, check string
		level        Level
		seen         string
	}{
		{"CONFIG SET maxmemory 1", "commands", OK, "it runs"},
		{"ACL SETUSER default -rename -unlink", "commands", Error, "it refuses RENAME UNLINK"},
		{"ACL SETUSER default -memory", "commands", Warning, "MEMORY USAGE"},
		{"ACL SETUSER default -eval", "commands", Warning, "cannot try"},
		{lease + "9000000000000", "worker", OK, "1/a reports no failure"},
		{lease + "9000000000000 failure denied", "worker", Error, "1/a keeps failing: denied"},
		{"SET korvet:storage:worker x", "worker", Error, "WRONGTYPE"},
		{lease + "1 failure denied", "worker", Warning, "no storage worker"},
	} {
		redis := redistest.Start(t)
		redis.Do(strings.Fields(c.setup)...)
		facts, err := Read(t.Context(), redis.Client(), "korvet", time.Now)
		got := judged(func(f *Facts, _ *Use) { *f = facts })[c.check]
		if err != nil || got.Level != c.level || !strings.Contains(got.Seen, c.seen) {
			t.Errorf("after %s: %+v, %v", c.setup, got, err)
		}
	}
}
