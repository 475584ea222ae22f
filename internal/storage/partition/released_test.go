package partition_test

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// restarted is a broker whose predecessor wrote ten records to a partition.
type restarted struct {
	*fixture
	redis    *redistest.Server
	ref      partition.Ref
	observer *countingObserver
	epoch    int32 // of the predecessor
}

// restartAfter runs end, which must stop the predecessor, and starts its successor.
func restartAfter(t *testing.T, end func(*redistest.Server, *fixture)) *restarted {
	r := &restarted{redis: redistest.Start(t, "--appendonly", "yes"), ref: newRef("t"), observer: &countingObserver{}}
	old := newFixture(t, r.redis, "1/a", nil)
	old.mustAppendTen(r.ref, 0)
	r.epoch = old.bounds(r.ref).LeaderEpoch
	end(r.redis, old)
	r.fixture = newBroker(t, r.redis, "1/b", nil, partition.Dependencies{
		Observer: r.observer, Cluster: othersDead,
	})
	redistest.Eventually(t, "a connection", r.localStore.Available)
	return r
}

func cleanStop(_ *redistest.Server, f *fixture) { f.close() }

func (f *fixture) mustAppendTen(ref partition.Ref, first int) {
	f.t.Helper()
	if o := f.produce(ref, makeBatch(f.t, -1, 0, 0, 1000, numbers(first, first+10)...), all); o.err != nil ||
		o.got.BaseOffset != int64(first) {
		f.t.Fatalf("append at %d: %+v", first, o)
	}
}

func (r *restarted) expect(from, to int) {
	r.t.Helper()
	if got := r.readAll(r.ref, int64(from), 1<<20); !same(got, dense(from, numbers(from, to)...)) {
		r.t.Fatalf("read %v, want %d to %d", got, from, to)
	}
}

func (r *restarted) awaitTakeover() {
	r.t.Helper()
	redistest.Eventually(r.t, "a takeover", func() bool { return r.LeaderEpoch(r.ref) > r.epoch })
}

func TestReleasedPartitionIsReadWithoutAFenceUntilItIsWritten(t *testing.T) {
	r := restartAfter(t, cleanStop)
	if b := r.bounds(r.ref); b.LogEnd != 10 || b.LeaderEpoch <= r.epoch {
		t.Errorf("bounds %+v", b)
	}
	r.expect(0, 10)
	woken := make(chan struct{})
	r.Watch(r.ref, 10, func() { close(woken) })
	known := 0
	r.EachKnownBounds(func(_ partition.Ref, b partition.Bounds) { known += int(b.LogEnd) })
	if known != 10 || r.Tick() || r.observer.fencesOf("ok") > 0 {
		t.Errorf("known end %d; a takeover has begun or ended %d times", known, r.observer.fencesOf("ok"))
	}
	r.mustAppendTen(r.ref, 10)
	select {
	case <-woken:
	case <-time.After(time.Minute):
		t.Error("the append woke no watcher")
	}
	r.expect(0, 20)
	r.awaitTakeover()
}

func TestFirstReadTakesOverUnlessTheLogWasReleasedOnThisServer(t *testing.T) {
	for name, end := range map[string]func(*redistest.Server, *fixture){
		"crash":           func(_ *redistest.Server, f *fixture) { f.crash() },
		"redis restarted": func(s *redistest.Server, f *fixture) { f.close(); s.Shutdown(); s.Restart() },
		"foreign entry": func(s *redistest.Server, f *fixture) {
			f.close()
			s.Do("XADD", "korvet:storage:local:t:0", fmt.Sprint(time.Now().UnixMilli()+5000, "-0"), "a", "b")
		},
		"crash of a later leader": func(s *redistest.Server, f *fixture) {
			var ref partition.Ref
			f.EachKnownBounds(func(known partition.Ref, _ partition.Bounds) { ref = known })
			f.close()
			next := newFixture(t, s, "2/a", nil)
			if _, err := next.Producers(t.Context(), ref); err != nil {
				t.Fatal(err)
			}
			next.crash()
		},
	} {
		t.Log(name)
		r := restartAfter(t, end)
		_, _ = r.Bounds(t.Context(), r.ref)
		r.awaitTakeover()
	}
}

func TestReleasedPartitionIsTakenOverWhenItChanges(t *testing.T) {
	for name, change := range map[string]func(r *restarted){
		"read beyond the end": func(r *restarted) {
			if _, err := r.Read(t.Context(), r.ref, partition.ReadRequest{Offset: 11}, nil); !errors.Is(err,
				partition.ErrOffsetOutOfRange) {
				t.Errorf("beyond the end: %v", err)
			}
		},
		"another broker appends": func(r *restarted) {
			newFixture(t, r.redis, "2/a", nil).mustAppendTen(r.ref, 10)
			redistest.Eventually(t, "its records", func() bool { return len(r.readAll(r.ref, 10, 1<<20)) == 10 })
		},
		"the log start moves": func(r *restarted) {
			keys := redisstream.NewKeys("korvet", "t", 0)
			if _, err := r.localStore.Trim(t.Context(), keys, r.ref.TopicID(), 4); err != nil {
				t.Fatal(err)
			}
			if b := r.bounds(r.ref); b.LogStart != 4 {
				t.Errorf("bounds %+v", b)
			}
		},
	} {
		t.Log(name)
		r := restartAfter(t, cleanStop)
		r.expect(0, 10)
		change(r)
		r.awaitTakeover()
	}
}

func TestReadersOfAReleasedPartitionShareOneReadUntilItIsTrimmed(t *testing.T) {
	r := restartAfter(t, cleanStop)
	r.redis.Do("CONFIG", "RESETSTAT")
	for range 4 {
		r.expect(0, 10)
	}
	if stats := r.redis.Text("INFO", "commandstats"); !strings.Contains(stats, "cmdstat_xrange:calls=1,") ||
		r.observer.fencesOf("ok") > 0 {
		t.Errorf("%d takeovers, and the commands:\n%s", r.observer.fencesOf("ok"), stats)
	}
	r.redis.Do("XTRIM", "korvet:storage:local:t:0", "MAXLEN", "6")
	redistest.Eventually(t, "the trim", func() bool {
		return same(r.readAll(r.ref, 0, 1<<20), dense(4, numbers(4, 10)...))
	})
}

func TestFirstReadOfAReleasedPartitionTakesFewCommands(t *testing.T) {
	r := restartAfter(t, cleanStop)
	r.namedFrom(r.ref, r.epoch+1) // TestNamingEpochsOfIdlePartitionsTakesFewCommands counts the assignment
	r.redis.Do("CONFIG", "RESETSTAT")
	r.LeaderEpochs(t.Context(), []partition.Ref{r.ref})
	res, err := r.Read(t.Context(), r.ref, partition.ReadRequest{MaxBytes: 1 << 20}, nil)
	if err != nil || len(records(t, res.Batches)) != 10 {
		t.Fatalf("read: %+v, %v", res, err)
	}
	r.Watch(r.ref, 10, func() {})
	commands, stats := dataCommands(r.redis)
	// The epoch takes one, the status five and the records one. A test that stalls for a second adds four for sizes.
	if commands != 7 && commands != 11 {
		t.Errorf("%d commands, including those of scripts:\n%s", commands, stats)
	}
}

// dataCommands counts the scripts and the commands on hashes and streams since CONFIG RESETSTAT.
func dataCommands(s *redistest.Server) (commands int, stats string) {
	stats = s.Text("INFO", "commandstats")
	for _, m := range regexp.MustCompile(`cmdstat_(?:[hx]|eval)[^:]*:calls=(\d+)`).FindAllStringSubmatch(stats, -1) {
		calls, _ := strconv.Atoi(m[1])
		commands += calls
	}
	return commands, stats
}
