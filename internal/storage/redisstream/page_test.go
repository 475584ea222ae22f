package redisstream

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/testseed"
)

// measuredPages records the replies to ReadPage.
type measuredPages struct {
	*Store
	pages, largest int
}

func (m *measuredPages) ReadPage(
	ctx context.Context, keys Keys, c *SizeCache, q PageRequest, sink EntrySink,
) (Page, error) {
	page, err := m.Store.ReadPage(ctx, keys, c, q, sink)
	m.pages, m.largest = m.pages+1, max(m.largest, page.Bytes)
	return page, err
}

// appendSizes appends values of these sizes from offset 0 on. Each append has a new appender, as after a takeover.
func (b *fixture) appendSizes(sizes []int) (token string, ms uint64) {
	b.Helper()
	f, token := b.mustFence(nil)
	ms, base, value := f.Now+1, int64(0), make([]byte, slices.Max(sizes))
	for some := range slices.Chunk(sizes, 500) {
		var list []record.Record
		for _, size := range some {
			list = append(list, record.Record{Value: value[:size]})
		}
		appender, done := NewAppender(b.keys), make(chan error, 1)
		appender.RestoreSizes(b.hash(b.keys.State(token))[SizesField])
		appender.Send(b.conn, appendAt(token, ms, base, list), func(err error) { done <- err })
		if err := <-done; err != nil {
			b.Fatal(err)
		}
		base += int64(len(some))
	}
	return token, ms
}

func (b *fixture) scanAll(pageBytes int) (entries int, m *measuredPages, err error) {
	m = &measuredPages{Store: b.localStore}
	s := Scanner{
		Keys: b.keys, End: math.MaxInt64, PageBytes: pageBytes, Take: func(*Entry) bool { entries++; return true },
	}
	s.Open(b.keys.Stream, ID{})
	for more := true; more; {
		more, err = s.Read(b.Context(), m)
	}
	return entries, m, err
}

func (b *fixture) setDistant(distant bool) {
	b.localStore.distant = func(string) bool { return distant }
}

func repeat(size, n int) []int { return slices.Repeat([]int{size}, n) }

func TestRepliesAreBoundedInBytes(t *testing.T) {
	smallThenLarge := slices.Concat(repeat(5, 20_000), repeat(500_000, 20), repeat(5, 3000))
	for name, c := range map[string]struct {
		sizes   []int
		change  func(b *fixture, token string, ms uint64)
		removed int
	}{
		"small, then large": {sizes: smallThenLarge},
		"alternating":       {sizes: slices.Repeat(slices.Concat(repeat(5, 2000), repeat(400_000, 6)), 7)},
		"without a profile": {sizes: smallThenLarge, change: func(b *fixture, token string, _ uint64) {
			b.Do("HDEL", b.keys.State(token), SizesField)
		}},
		"trimmed by hand": {sizes: smallThenLarge, removed: 20_000, change: func(b *fixture, _ string, _ uint64) {
			b.Do("XTRIM", b.keys.Stream, "MAXLEN", "3020")
		}},
		"compacted to its large entries": {sizes: slices.Repeat(append(repeat(5, 199), 600_000), 12), removed: 12 * 199,
			change: func(b *fixture, _ string, ms uint64) {
				command := []string{"XDEL", b.keys.Stream}
				for offset := range uint64(2400) {
					if offset%200 != 199 {
						command = append(command, ID{ms, offset}.String())
					}
				}
				b.Do(command...)
				b.Do("HSET", b.keys.Segments, "dense:0", "2400 36")
			}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t)
			b.setDistant(true)
			token, ms := b.appendSizes(c.sizes)
			if c.change != nil {
				c.change(b, token, ms)
			}
			entries, m, err := b.scanAll(1 << 20)
			if want := len(c.sizes) - c.removed; err != nil || entries != want || m.largest > 2<<20 || m.pages > 100 {
				t.Errorf("%d of %d entries in %d replies of up to %d bytes: %v", entries, want, m.pages, m.largest, err)
			}
		})
	}
}

func TestEvenEntriesAreReadInFullPagesWithoutScripts(t *testing.T) {
	b := newFixture(t)
	b.setDistant(true)
	b.appendSizes(repeat(950, 8000)) // just under 8 MiB
	b.Do("CONFIG", "RESETSTAT")
	entries, m, err := b.scanAll(1 << 20)
	if err != nil || entries != 8000 || m.pages > 10 {
		t.Errorf("%d entries in %d replies: %v", entries, m.pages, err)
	}
	if stats := b.text("INFO", "commandstats"); !strings.Contains(stats, "cmdstat_evalsha:calls=1,") {
		t.Errorf("want one script call, which finds the end of the stream:\n%s", stats)
	}
}

func TestANearRedisIsScannedInSmallPages(t *testing.T) {
	b := newFixture(t)
	b.setDistant(false)
	b.appendSizes(repeat(950, 8000))

	entries, m, err := b.scanAll(1 << 20)

	if err != nil || entries != 8000 || m.largest > PageBytes*11/10 {
		t.Errorf("%d entries in replies of up to %d bytes: %v", entries, m.largest, err)
	}
}

// fencedReader reads a log's first page while fences rename the state hash.
type fencedReader struct {
	*fixture
	proxy *redistest.Proxy
	store *Store // behind the proxy; its clock stands still
}

func newFencedReader(t *testing.T) *fencedReader {
	r := &fencedReader{fixture: newFixture(t)}
	r.appendSizes(repeat(950, 2000))
	r.proxy = redistest.StartProxy(t, r.Server)
	r.store = openStore(t, r.proxy)
	now := time.Now()
	r.store.now = func() time.Time { return now }
	return r
}

// read returns the entries of the page, and the number of commands sent. fenceBefore selects commands, counting from 1.
func (r *fencedReader) read(sizes *SizeCache, fenceBefore func(command int64) bool) (entries int, commands int64) {
	r.Helper()
	var sent atomic.Int64
	r.proxy.BeforeCommand(func() {
		command := sent.Add(1)
		if !fenceBefore(command) {
			return
		}
		if _, _, err := r.fence(nil); err != nil {
			r.Errorf("fence: %v", err)
		}
	})
	defer r.proxy.BeforeCommand(func() {})

	q := PageRequest{Stream: r.keys.Stream, Bytes: 1 << 20}
	page, err := r.store.ReadPage(r.Context(), r.keys, sizes, q, &entryCollector{})
	if err != nil {
		r.Fatal(err)
	}
	return page.Entries, sent.Load()
}

func noFence(int64) bool { return false }

func TestAFenceAtAnyPointOfAReadLeavesThePageFull(t *testing.T) {
	r := newFencedReader(t)
	full, commands := r.read(new(SizeCache), noFence)

	for at := int64(1); at <= commands; at++ {
		got, _ := r.read(new(SizeCache), func(command int64) bool { return command == at })
		if got != full {
			t.Errorf("with a fence before command %d: %d entries, want %d", at, got, full)
		}
	}
}

func TestConstantFencesNeitherStopAReadNorShortenTheNext(t *testing.T) {
	r := newFencedReader(t)
	full, _ := r.read(new(SizeCache), noFence)

	var sizes SizeCache
	during, _ := r.read(&sizes, func(int64) bool { return true })
	after, _ := r.read(&sizes, noFence)
	if during == 0 || after != full {
		t.Errorf("%d entries during the fences and %d after them; a full page has %d", during, after, full)
	}
}

func TestExtraEnlargesRepliesWithinItsBound(t *testing.T) {
	b := newFixture(t)
	b.appendSizes(slices.Concat(repeat(10_000, 450), repeat(600_000, 12)))
	var sizes SizeCache
	var pages []int
	s := Scanner{End: math.MaxInt64, Take: func(*Entry) bool { return true }}
	for s.Next < 462 {
		q := PageRequest{Stream: b.keys.Stream, From: s.from, Bytes: 4 << 20, Extra: 3}
		page, err := b.localStore.ReadPage(b.Context(), b.keys, &sizes, q, &s)
		if err != nil || page.Entries == 0 {
			t.Fatalf("%+v at offset %d: %v", page, s.Next, err)
		}
		pages = append(pages, page.Bytes)
	}
	if largest := slices.Max(pages); largest < 3<<20 || largest > 5<<20 {
		t.Errorf("replies of %v bytes", pages)
	}
}

func TestReadsProgressUnderASmallOutputBufferLimit(t *testing.T) {
	b := newFixture(t, "--client-output-buffer-limit", "normal", "512kb", "0", "0")
	b.appendSizes(repeat(10_000, 300))
	if entries, _, err := b.scanAll(1 << 20); err != nil || entries != 300 {
		t.Errorf("%d entries: %v", entries, err)
	}
}

func TestAnEntryOfANewerFormatIsAnErrorNotAHole(t *testing.T) {
	b, _, ms := filled(t, 3)
	b.Do("XADD", b.keys.Stream, ID{ms + 1, 0}.String(), "batch", "foreign: its offset does not rise")
	b.Do("XADD", b.keys.Stream, ID{ms + 1, 3}.String(), "value", "v")
	b.Do("XADD", b.keys.Stream, ID{ms + 1, 9}.String(), "batch", "x")
	if entries, _, err := b.scanAll(0); entries != 4 || !errors.Is(err, ErrUnsupportedEntry) {
		t.Errorf("%d entries: %v", entries, err)
	}
}

func TestProfileBoundsEveryRead(t *testing.T) {
	for seed := range testseed.Range(50) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		var tracker sizeTracker
		sums := []int{0} // bytes before each offset
		for range 40 {
			base, scale, outcome := len(sums)-1, 1<<rnd.IntN(20), rnd.IntN(20)
			refused, byOldBroker := outcome < 3, outcome == 3
			if byOldBroker {
				sums = append(sums, sums[base]+chunkBytes)
				tracker.after = tracker.before // the takeover restores what was stored
				continue
			}
			tracker.begin(ID{1, uint64(base)})
			for range 1 + rnd.IntN(500) {
				size := 50 + rnd.IntN(scale)
				tracker.add(size)
				if !refused {
					sums = append(sums, sums[len(sums)-1]+size)
				}
			}
		}
		tracker.begin(ID{1, uint64(len(sums) - 1)})
		tracker.add(50)
		sums = append(sums, sums[len(sums)-1]+50)
		profile := parseSizeProfile(string(tracker.encoded()))
		for offset := range len(sums) - 1 {
			l, ok := profile.limit(ID{1, uint64(offset)}, true, false)
			if size := sums[min(offset+l.count, int(l.last.Seq)+1)] - sums[offset]; !ok || size > 2*chunkBytes {
				t.Fatalf("seed %d, offset %d: %+v (%v) allows %d bytes", seed, offset, l, ok, size)
			}
		}
	}
}

func FuzzSizeProfile(f *testing.F) {
	for _, seed := range []string{"", "1-9 10 80 800", "1-4 0 0 2-900 300 5000 3-901 1 70 70", "1-1 1 0 1-2 1 1 1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p := parseSizeProfile(text)
		if l, _ := p.limit(ID{}, true, true); l.count < 0 || len(p.runs) > maxRuns {
			t.Fatalf("%+v gives %+v", p, l)
		}
		if again := parseSizeProfile(string(p.appendText(nil))); p.runs != nil && !reflect.DeepEqual(p, again) {
			t.Fatalf("%+v was read back as %+v", p, again)
		}
	})
}

func BenchmarkScan(b *testing.B) {
	log := newFixture(b)
	token, _ := log.appendSizes(repeat(300, 50_000))
	for _, name := range []string{"profile", "script"} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(300 * 50_000)
			for b.Loop() {
				if _, _, err := log.scanAll(0); err != nil {
					b.Fatal(err)
				}
			}
		})
		log.Do("HDEL", log.keys.State(token), SizesField)
	}
}
