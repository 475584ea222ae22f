package tornwrite

import (
	"crypto/rand"
	"maps"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// populate gives the partition two copied segments, an open one, an abort and a native group, and adds other keys.
func populate(f *fixture) {
	f.fence()
	for range 2 {
		f.appendRecords()
		f.roll()
	}
	f.must(f.store.RaiseTiered(f.t.Context(), keys, claim, f.end))

	for range 2 { // A move of these takes several steps.
		f.append(redisstream.Source{Records: randomRecords(130 << 10), Count: 1})
		f.ms++
	}
	f.abort(1)
	f.do("XGROUP", "CREATE", keys.Stream, "native", "0")
	f.transaction("HSET korvet:commit:a}b t:0 1 pending 2", "SADD korvet:groups a", "ZADD korvet:open 1700000000001 a",
		"SET korvet:counter 1")
}

func move(f *fixture, stream int64) {
	f.must(f.writer().NewMove(f.status(), stream).Finish(f.t.Context()))
}

// operations has each kind of transaction.
var operations = map[string]struct {
	run          func(*fixture)
	restructures bool
}{
	"append of records": {run: (*fixture).appendRecords},
	"append of batches": {run: func(f *fixture) {
		batch := redisstream.Source{Batch: []byte(rand.Text()), Count: 50}
		f.append(batch, batch)
	}},
	"marker": {run: func(f *fixture) { f.abort(2) }},
	"fence":  {run: (*fixture).fence},
	"roll and first append": {run: func(f *fixture) {
		f.roll()
		f.appendRecords()
	}},
	"commit": {run: func(f *fixture) {
		f.transaction("HSET korvet:commit:a}b t:0 2 t:1 2", "HDEL korvet:commit:a}b pending", "SADD korvet:groups b",
			"ZREM korvet:open a", "INCR korvet:counter")
	}},
	"drop": {run: func(f *fixture) { f.must(f.store.DropSegment(f.t.Context(), keys, claim, f.status().Segments[0])) }},
	"merge": {restructures: true, run: func(f *fixture) {
		f.must(f.store.MergeSegments(f.t.Context(), keys, claim, f.status().Segments))
	}},
	"rewrite":                  {restructures: true, run: func(f *fixture) { f.must(f.writer().Rewrite(f.t.Context(), 2)) }},
	"move of a sealed segment": {restructures: true, run: func(f *fixture) { move(f, 0) }},
	"move of the open segment": {restructures: true, run: func(f *fixture) { move(f, 2) }},
}

// sequels are what happens between the first restart and the second.
var sequels = map[string]func(*fixture){
	"nothing": func(*fixture) {},
	"appends": func(f *fixture) {
		f.fence()
		f.abort(3)
		for range 3 {
			f.appendRecords()
			f.roll()
			f.fence()
		}
	},
	"the worker": func(f *fixture) {
		if status := f.status(); status.Compaction.Moving {
			f.must(f.writer().ResumeMove(status).Finish(f.t.Context()))
		}
		f.roll()
		move(f, f.status().Segments[0].Number)
	},
}

func TestATornTransactionChangesNothingAtLaterRestarts(t *testing.T) {
	for name, operation := range operations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, redistest.RecommendedUser()...)
			populate(f)

			for command, torn := range f.tears(operation.run) {
				for i, sequelName := range slices.Sorted(maps.Keys(sequels)) {
					if testing.Short() && i != command%len(sequels) {
						continue
					}
					f.restart(torn)
					found := f.log()
					f.sweep()
					if swept := f.log(); swept != found {
						t.Fatalf("torn in command %d: the sweep has changed\n%s\nto\n%s", command, found, swept)
					}

					sequels[sequelName](f)
					want := f.everything()
					f.restart(f.ReadAOF())
					f.sweep()
					if got := f.everything(); got != want || f.damaged != nil {
						t.Fatalf("torn in command %d, followed by %s: damage %v, and\n%s\nwant\n%s",
							command, sequelName, f.damaged, got, want)
					}
				}
			}
		})
	}
}

// Another application's transaction completes the fragment, and Redis restarts again before korvet returns.
func TestHalfATransactionIsUndoneOrReported(t *testing.T) {
	for name, operation := range operations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, redistest.RecommendedUser()...)
			populate(f)
			before := f.log()
			tears := f.tears(operation.run)
			after := f.log()

			for command, torn := range tears {
				f.restart(torn)
				f.transaction("INCR korvet:other", "INCR korvet:other")
				f.restart(f.ReadAOF())
				f.damaged = nil
				f.sweep()
				if operation.restructures && len(f.damaged) == 1 && f.damaged[0] == (Damage{Topic: "t", End: 7}) {
					continue
				}

				if got := f.log(); got != before && got != after || f.damaged != nil {
					t.Fatalf("torn in command %d: damage %v, and\n%s\nwant\n%s\nor\n%s", command, f.damaged, got, before, after)
				}
			}
		})
	}
}

// tearAppend restarts Redis with a fragment that holds all of an append's entries.
func tearAppend(f *fixture) {
	populate(f)
	tears := f.tears((*fixture).appendRecords)
	f.restart(tears[len(tears)-2])
}

func TestATornSweepIsHarmless(t *testing.T) {
	t.Parallel()
	f := newFixture(t, redistest.RecommendedUser()...)
	tearAppend(f)
	want := f.everything()

	for command, torn := range f.tears((*fixture).sweep) {
		f.restart(torn)
		f.sweep()
		f.restart(f.ReadAOF())
		f.sweep()
		if got := f.everything(); got != want {
			t.Fatalf("torn in command %d:\n%s\nwant\n%s", command, got, want)
		}
	}
}

func TestAFullRedisIsSweptAndALateSweepChangesNothing(t *testing.T) {
	f := newFixture(t, "--rename-command", "BGREWRITEAOF", "")
	tearAppend(f)
	f.do("CONFIG", "SET", "maxmemory", "1")
	f.sweep()
	f.do("CONFIG", "SET", "maxmemory", "0")
	f.fence()
	f.appendRecords()

	f.do("DEL", "korvet:storage:swept") // A slower process has read the mark before it was written.
	f.sweep()
	f.appendRecords()
	want := f.log()

	f.restart(f.ReadAOF())
	if f.log() == want {
		t.Fatal("Redis has not applied the fragment, so this test shows nothing")
	}
	f.do("CONFIG", "SET", "appendonly", "no") // as on a replica that has copied this server
	f.do("CONFIG", "SET", "maxmemory", "1")
	f.sweep()
	if got := f.log(); got != want {
		t.Errorf("the log is\n%s\nwant\n%s", got, want)
	}
}

func TestARewriteRemovesTheFragmentWhereItIsAllowed(t *testing.T) {
	for _, name := range []string{"append of records", "move of the open segment"} {
		f := newFixture(t)
		populate(f)
		tears := f.tears(operations[name].run)
		f.restart(tears[len(tears)-2])
		f.sweep()
		want := f.log()

		redistest.Eventually(t, "the rewrite", func() bool { return !usesLoadedFile(f.Text("INFO")) })
		f.restart(f.ReadAOF())
		if got := f.log(); got != want {
			t.Errorf("%s: before any sweep, the log is\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestForeignEntriesAndKeysThatExpireStay(t *testing.T) {
	f := newFixture(t)
	populate(f)
	f.do("XADD", keys.Stream, redisstream.ID{Ms: f.ms + 1}.String(), "value", "foreign")
	f.do("SET", "korvet:expiring", "1", "EX", "1000")

	f.sweep()
	if length, ttl := f.do("XLEN", keys.Stream).Int, f.do("TTL", "korvet:expiring").Int; length != 4 || ttl < 0 {
		t.Errorf("the stream has %d entries, want 4; the key's TTL is %d", length, ttl)
	}
}

func TestAnAbandonedSweepIsReportedUnlessItsRewriteHasEnded(t *testing.T) {
	for _, rewritten := range []bool{false, true} {
		f := newFixture(t)
		populate(f)
		f.do("SET", "korvet:storage:swept", "begun")
		f.do("HSET", keys.Leader, "swept", f.Info("run_id"), "copying", "0")
		if rewritten {
			f.must(nil, f.admin.RewriteAOF(t.Context()))
			f.sweep()
		}

		f.restart(f.ReadAOF())
		f.sweep()
		if reported := len(f.damaged) > 0; reported == rewritten {
			t.Errorf("rewritten: %v, but the damage is %v", rewritten, f.damaged)
		}
	}
}
