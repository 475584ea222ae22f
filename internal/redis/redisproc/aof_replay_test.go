package redisproc

import (
	"context"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

func newTestWatch(dir string, room int64) *fileWatch {
	o := options(dir)
	o.Room = func() (Room, bool) { return Room{Spare: room, Most: room}, true }
	return &fileWatch{dir: dir, opt: o, process: new(Process)}
}

func TestReplayTimeFollowsTheCommandsInTheFiles(t *testing.T) {
	const count = 20_000
	records := strings.Repeat(command("XADD", "log", "*", "value", strings.Repeat("x", 200)), count)
	each := 5 * count * argumentReplayTime
	dir := t.TempDir()
	var m replayMeter
	expect := func(step string, want time.Duration) {
		if got := m.measure(dir); (got - want).Abs() > each/5 {
			t.Errorf("%s: got %v, want about %v", step, got, want)
		}
	}

	expect("no file", 0)
	paths := writeAOF(t, dir, records, records)
	expect("inherited files", 2*each)
	appendTo(t, paths[1], records)
	expect("more records", 3*each)
	appendTo(t, paths[1], strings.Repeat(command("XADD", "log", "*", "batch", strings.Repeat("x", 1<<20)), 8))
	expect("large batches", 3*each)
	must(t, os.Truncate(paths[1], 0))
	expect("a cut", each)
}

// manyEntries is how many entries startWithManyArguments appends to the stream "log".
const manyEntries = 13_000

// startWithManyArguments returns a server whose file is slow to replay by the estimate, but too small to be rewritten
// for its size. Its turn to rewrite does not come while it runs.
func startWithManyArguments(t *testing.T, o Options) *Process {
	if testing.Short() {
		t.Skip("writes millions of arguments")
	}
	o.RewriteTurn = 1000
	p := startWith(t, o)

	const scripts = 100 // A single one would keep the server from answering for too long.
	const script = "local f = {} for i = 1, 200 do f[i] = 'x' end " +
		"for i = 1, ARGV[1] do redis.call('XADD', 'log', '*', unpack(f)) end return 0"
	do(t, p, "CONFIG", "SET", "appendfsync", "no") // Redis then never postpones a write.
	for range scripts {
		do(t, p, "EVAL", script, "0", strconv.Itoa(manyEntries/scripts))
	}

	if replay := replayTime(p); replay < minReplay {
		t.Fatalf("the replay time is only %v", replay)
	}
	return p
}

func replayTime(p *Process) time.Duration { return new(replayMeter).measure(p.dir) }

func requireManyEntries(t *testing.T, dir string) {
	t.Helper()
	if got := do(t, start(t, dir), "XLEN", "log"); got != strconv.Itoa(manyEntries) {
		t.Errorf("%s entries are left", got)
	}
}

func TestAQuietServerRewritesTheFileOfACrash(t *testing.T) {
	t.Parallel()
	p := startWithManyArguments(t, options(t.TempDir()))
	Kill(p.dir)
	p.Stop(t.Context())

	p = start(t, p.dir)
	eventually(t, "the rewrite", func() bool { return replayTime(p) == 0 })
	p.Stop(t.Context())
	requireManyEntries(t, p.dir)
}

func TestARewriteCompressesOnlyIfRoomIsShort(t *testing.T) {
	t.Parallel()
	const data = 1 << 20
	p := start(t, t.TempDir())
	do(t, p, "SET", "k", strings.Repeat("x", data))

	for room, want := range map[int64]bool{2 * data: true, 3 * data: false} {
		must(t, startRewrite(t.Context(), p.send, rewriteFacts{aofStatus: aofStatus{data: data}, room: Room{Spare: room}}))
		must(t, p.first.awaitRewrite(t.Context()))

		if size := parseAOFStatus(do(t, p, "INFO")).size; (size < data) != want {
			t.Errorf("with room for %d bytes, the file has %d", room, size)
		}
		if got := do(t, p, "CONFIG", "GET", "rdbcompression"); !strings.Contains(got, "yes") {
			t.Errorf("the setting is left at %s", got)
		}
	}
}

func TestAStopRewritesOnlyIfTheRestartGetsShorter(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*rewriteFacts)
		want   bool
	}{
		"after a burst":   {func(*rewriteFacts) {}, true},
		"few commands":    {func(f *rewriteFacts) { f.replay = 8 * time.Second }, false},
		"too much data":   {func(f *rewriteFacts) { f.data = 6e9 }, false},
		"no room":         {func(f *rewriteFacts) { f.room.Most = 1e9 }, false},
		"it must shrink":  {func(f *rewriteFacts) { f.room.Spare = 3e9 }, false},
		"a failing disk":  {func(f *rewriteFacts) { f.writing = false }, false},
		"the last failed": {func(f *rewriteFacts) { f.rewriteFailed = true }, false},
		"a long one is half done": {func(f *rewriteFacts) {
			f.data = 6e9
			f.rewriting = true
			f.rewritingFor = 18 * time.Second
		}, true},
	} {
		facts := rewriteFacts{
			aofStatus: aofStatus{size: 9e9, data: 2e9, writing: true},
			room:      Room{Spare: 1 << 40, Most: 1 << 40},
			replay:    time.Minute,
		}
		c.change(&facts)
		if got := facts.shortensRestart(20 * time.Second); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestARewriteAtAStopLosesNothing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limit       time.Duration
		slow, kills bool
	}{
		"it ends":           {limit: time.Minute},
		"it takes too long": {limit: 500 * time.Millisecond, slow: true},
		"Redis is killed":   {limit: time.Minute, slow: true, kills: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(t.TempDir())
			o.StopRewriteLimit = c.limit
			p := startWithManyArguments(t, o)
			if c.slow {
				do(t, p, "CONFIG", "SET", "rdb-key-save-delay", slowKeyDelay)
			}

			if c.kills {
				go p.Stop(context.Background())
				eventually(t, "the rewrite", func() bool { return exists(p.dir, "temp-rewriteaof-") })
				Kill(p.dir)
			}
			p.Stop(t.Context())

			if rewritten := replayTime(p) == 0; rewritten == c.slow {
				t.Errorf("rewritten: %v", rewritten)
			}
			requireManyEntries(t, p.dir)
		})
	}
}

func TestAStopThatHasUsedUpItsTimeDoesNotRewrite(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	o.StopRewriteLimit = time.Minute
	p := startWithManyArguments(t, o)

	p.BeginStop(time.Now().Add(-time.Minute))
	p.Stop(t.Context())

	if replayTime(p) == 0 {
		t.Error("the file was rewritten")
	}
}
