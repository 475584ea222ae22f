package redisproc

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

func TestRewriteDependsOnGainAndRoom(t *testing.T) {
	const plenty = 1 << 20
	for name, c := range map[string]struct {
		size, base, data, room int64 // in MiB
		sinceLast              time.Duration
		want                   rewriteDecision
	}{
		"a growing log":                 {8400, 0, 8000, plenty, time.Hour, keepFile},
		"half is obsolete":              {16000, 0, 8000, plenty, time.Second, rewriteFile},
		"a deletion without growth":     {8000, 8000, 10, plenty, time.Hour, rewriteFile},
		"a small file":                  {60, 1, 1, plenty, time.Hour, keepFile},
		"small commands over hours":     {65, 1, 1, plenty, time.Hour, rewriteFile},
		"a fast tiered topic":           {900, 50, 50, plenty, 5 * time.Second, keepFile},
		"its limit":                     {1100, 50, 50, plenty, 6 * time.Second, rewriteFile},
		"its limit on a small disk":     {300, 50, 50, 300, time.Second, rewriteFile},
		"a quarter while it still fits": {1250, 1000, 1000, 1100, time.Hour, rewriteFile},
		"too little even then":          {1200, 1000, 1000, 1100, time.Hour, keepFile},
		"growth that may be compressed": {2000, 1000, 5000, 2500, time.Hour, rewriteFile},
		"no room":                       {2000, 1000, 1000, 900, time.Hour, awaitRoom},
		"no room, and nothing to drop":  {1000, 0, 1000, 900, time.Hour, keepFile},
		"a low disk after a rewrite":    {3, 1, 1, 2, time.Hour, keepFile},
	} {
		facts := rewriteFacts{
			aofStatus: aofStatus{size: c.size << 20, baseSize: c.base << 20, data: c.data << 20, writing: true},
			room:      Room{Spare: c.room << 20, Most: c.room << 20},
			sinceLast: c.sinceLast,
		}
		if got := facts.decide(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestADueRewriteWaits(t *testing.T) {
	for name, change := range map[string]func(*rewriteFacts){
		"for another":          func(f *rewriteFacts) { f.rewriting = true },
		"for the disk":         func(f *rewriteFacts) { f.writing = false },
		"for an outgoing copy": func(f *rewriteFacts) { f.saving = true },
		"for an incoming copy": func(f *rewriteFacts) { f.receiving = true },
		"after a failure":      func(f *rewriteFacts) { f.rewriteFailed = true },
		"for its turn":         func(f *rewriteFacts) { f.stagger = maxStagger },
	} {
		facts := rewriteFacts{
			aofStatus: aofStatus{size: 4 << 30, data: 2 << 30, writing: true},
			room:      Room{Spare: 1 << 40, Most: 1 << 40},
		}
		before := facts.decide()
		change(&facts)
		if after := facts.decide(); before != rewriteFile || after != keepFile {
			t.Errorf("%s: got %d and then %d", name, before, after)
		}
	}
}

func TestDeletedKeysLeaveTheAppendOnlyFile(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	o.Room = func() (Room, bool) { return Room{Most: 100 << 20}, true }
	p := startWith(t, o)

	do(t, p, "EVAL", "for i = 1, 12 do redis.call('SET', 'k', ARGV[1]) end return redis.call('DEL', 'k')", "0",
		strings.Repeat("x", 1<<20))
	eventually(t, "the file to shrink", func() bool {
		info := do(t, p, "INFO")
		return redisconn.InfoNumber(info, "aof_last_rewrite_time_sec") >= 0 && parseAOFStatus(info).size < 1<<20
	})
}

func TestAnAdoptedServerRewritesByItselfOnlyAtTheBackstop(t *testing.T) {
	o := options(t.TempDir())
	o.MaxMemory = func(int64) int64 { return 1 << 30 }
	orphan(t, o.Dir)

	got := do(t, startWith(t, o), "CONFIG", "GET", "auto-aof-rewrite-*")
	if !strings.Contains(got, fmt.Sprint("min-size:", 5<<30)) || !strings.Contains(got, "percentage:100") {
		t.Error(got)
	}
}
