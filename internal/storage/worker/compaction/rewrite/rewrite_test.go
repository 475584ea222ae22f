package rewrite

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// fixture is one partition on a real Redis.
type fixture struct {
	*redistest.Server
	Writer
	t    *testing.T
	next int // the next offset
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{Server: redistest.Start(t), t: t}
	parsed, err := redisconn.ParseURI(f.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 1, 5*time.Second
	f.Store = redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(f.Store.Close)
	f.Keys, f.Claim = redisstream.NewKeys("korvet", "t", 0), redisstream.Claim{TopicID: "id", Fence: 10}
	f.Do("HSET", f.Keys.Leader, "topic", f.TopicID, "token", "T")
	return f
}

// add appends n records whose values have size bytes.
func (f *fixture) add(n, size int) {
	for range n {
		f.Do("XADD", f.Keys.Stream, "1-"+strconv.Itoa(f.next), "value", strings.Repeat("x", size))
		f.next++
	}
}

func (f *fixture) entries(stream string) []rueidis.XRangeEntry {
	f.t.Helper()
	reply := f.Do("XRANGE", stream, "-", "+")
	entries, err := reply.AsXRange()
	if err != nil {
		f.t.Fatal(err)
	}
	return entries
}

func (f *fixture) scriptCalls() (n int) {
	reply := f.Do("INFO", "commandstats")
	info, _ := reply.ToString()
	_, _ = fmt.Sscanf(redisconn.InfoField(info, "cmdstat_evalsha"), "calls=%d", &n) // absent before the first call
	return n
}

// A page that is sized for small entries may hold large ones.
func TestRewriteOfLargeEntriesBehindSmallOnesTakesSmallSteps(t *testing.T) {
	const large = 40
	f := newFixture(t)
	f.add(40, 2)
	f.add(large, 200<<10)
	before := f.scriptCalls()
	if n, err := f.Rewrite(t.Context(), 0); err != nil || n != 40+large {
		t.Fatalf("%d entries, %v", n, err)
	}
	if got := f.entries(f.Keys.Stream); len(got) != 40+large || len(got[79].FieldValues["value"]) != 200<<10 {
		t.Errorf("%d entries are left", len(got))
	}
	if steps := f.scriptCalls() - before; steps < large-8 {
		t.Errorf("%d steps for %d records of 200 KiB", steps, large)
	}
}

func TestDelayedStepOfARewriteChangesNothing(t *testing.T) {
	f := newFixture(t)
	f.add(40, 2)
	step := func(last string) ([]resp.Value, error) {
		_, v, err := f.run(t.Context(), "copy", compactCopyScript, []string{f.Stream(0), f.Keys.Rewrite}, "0", "0",
			last, "5", "1000")
		return v, err
	}
	delayed := func(last string) {
		t.Helper()
		if _, err := step(last); !errors.Is(err, ErrChanged) {
			t.Errorf("a delayed step after %q ended with %v", last, err)
		}
	}
	entries := f.entries(f.Keys.Stream)
	delayed(entries[10].ID) // the copy has replaced the stream, or was removed
	if n := len(f.entries(f.Keys.Rewrite)); n != 0 {
		t.Errorf("a delayed step has made a copy of %d entries", n)
	}
	for range 2 { // the first steps of two rewrites
		if v, err := step(""); err != nil || v[0].Str != entries[4].ID {
			t.Fatalf("copied up to %v, %v", v, err)
		}
	}
	delayed(entries[10].ID) // of the earlier rewrite
	if n := len(f.entries(f.Keys.Rewrite)); n != 5 {
		t.Errorf("the copy has %d entries", n)
	}
	if n, err := f.Rewrite(t.Context(), 0); err != nil || n != 40 || len(f.entries(f.Keys.Stream)) != 40 {
		t.Errorf("%d entries, %v", n, err)
	}
}

// appendBeforeCommands appends n entries before each command of the Writer, and cuts it off after limit commands.
func (f *fixture) appendBeforeCommands(n, limit int) (stop func()) {
	const script = `for i = ARGV[2], ARGV[2] + ARGV[3] - 1 do
		redis.call('XADD', KEYS[1], ARGV[1] .. '-' .. i, 'value', 'x')
	end`
	var mu sync.Mutex // the store has several connections
	fuse, ms := workertest.NewFuse(f.t, f.Addr(), limit), 1
	fuse.Before = func() {
		mu.Lock()
		defer mu.Unlock()
		if ms++; n > 0 {
			f.Do("EVAL", script, "1", f.Keys.Stream, strconv.Itoa(ms), strconv.Itoa(f.next), strconv.Itoa(n))
			f.next += n
		}
	}
	f.Store = workertest.OpenLocalStore(f.t, fuse.URI())
	return func() {
		mu.Lock()
		defer mu.Unlock()
		n = 0
	}
}

func (f *fixture) length(stream string) int64 {
	reply := f.Do("XLEN", stream)
	n, _ := reply.AsInt64()
	return n
}

func TestRewriteCatchesUpWithWritersThatAppendMoreThanAStep(t *testing.T) {
	for name, rewrite := range map[string]func(*fixture) (int64, error){
		"copy": func(f *fixture) (int64, error) { return f.Rewrite(t.Context(), 0) },
		"move": func(f *fixture) (int64, error) {
			return f.NewMove(&redisstream.PartitionStatus{}, 0).Finish(t.Context())
		},
	} {
		f := newFixture(t)
		f.add(10, 2)
		stop := f.appendBeforeCommands(2*stepEntries, 1000)
		_, err := rewrite(f)
		if stop(); err != nil || f.length(f.Keys.Stream) != int64(f.next) {
			t.Errorf("%s: %d of %d entries are in the stream, %v", name, f.length(f.Keys.Stream), f.next, err)
		}
	}
}

func TestPaceGainsOnWritersBelowItsLargestStep(t *testing.T) {
	for added, wantOutpaced := range map[int64]bool{0: false, 250: false, 400: false, 3000: false, 4096: true, 9000: true} {
		var p pace
		left, total := int64(100_000), int64(0)
		for left > 0 && !p.outpaced() {
			entries, _ := p.limits()
			copied, _ := strconv.ParseInt(entries, 10, 64)
			left, total = left+added-copied, total+copied
			p.record(copied, left)
		}
		if p.outpaced() != wantOutpaced || total > 5_000_000 {
			t.Errorf("%d entries added a step: %d left after %d copied", added, left, total)
		}
	}
}

func TestCopyThatCannotCatchUpIsDropped(t *testing.T) {
	f := newFixture(t)
	f.add(20, 200<<10) // more than the largest step
	c := f.NewCopy(0)
	c.pace = pace{left: 1, stalled: maxStalledSteps - 1}
	if _, err := c.Finish(t.Context()); !errors.Is(err, ErrOutpaced) {
		t.Errorf("the rewrite ended with %v", err)
	}
	if stream, copied := f.length(f.Keys.Stream), f.length(f.Keys.Rewrite); stream != 20 || copied != 0 {
		t.Errorf("the stream has %d of 20 entries, and the copy %d", stream, copied)
	}
}
