package live

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/splitkeys"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/record/keyhash"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// keyed is a compacted topic whose records get the append times that a test chooses.
type keyed struct {
	*rig
	parts []*workertest.Part
	ms    int64 // of the last append
}

func newKeyed(t *testing.T, partitions int) *keyed {
	r := newRig(t)
	k := &keyed{rig: r, parts: r.topic(partitions, compacted), ms: r.Now() - 60_000}
	r.unpaced()
	return k
}

// put appends a record later than all others. The empty value stands for a tombstone.
func (k *keyed) put(partition int, key, value string) {
	k.ms++
	k.putAtOnce(partition, key, value, 1)
}

// putAtOnce appends a record in the same millisecond as the last one.
func (k *keyed) putAtOnce(partition int, key, value string, timestamp int) {
	p := k.parts[partition]
	id := fmt.Sprintf("%d-%d", k.ms, p.Next)
	command := []string{"XADD", p.Keys.Stream, id, "key", key}
	if value != "" {
		command = append(command, "value", value)
	}
	p.Do(append(command, "timestamp", fmt.Sprint(timestamp))...)
	p.Do("HSET", p.Keys.State("T"), "last", id)
	p.Next++
}

// expectEverywhere checks the live table of this process, and that of one which remembers nothing.
func (k *keyed) expectEverywhere(want ...string) {
	k.Helper()
	k.expect("key value", want...)

	warm := k.live
	k.live = k.newProcess()
	k.live.settings = warm.settings
	k.expect("key value", want...)
	k.live = warm
}

func (k *keyed) mergeFiles() {
	k.Helper()
	rules := merge.Rules{TargetBytes: 128 << 20, MinFiles: 2, MaxBytes: 1 << 30, Options: k.live.settings.Files}
	_, state := k.Files(k.parts[0])
	if _, _, err := merge.Run(k.Context(), k.Opened(k.parts[0]), state, state.Fence, rules); err != nil {
		k.Fatal(err)
	}
}

// expireTombstones lets the retention of all copied tombstones begin and pass. uncopiedMs is that of each partition.
func (k *keyed) expireTombstones(uncopiedMs int64) {
	k.Helper()
	const day = 24 * 60 * 60 * 1000
	rules := compact.HiddenRules{
		Logs: map[int32]compact.LogPosition{}, Rewrite: compact.HiddenRewrite{Options: k.live.settings.Files},
		SplitKeys: compact.SplitKeyRules{Index: &splitkeys.Index{}, KeyBytes: 100},
	}
	rules.Rewrite.TargetBytes = 1 << 20
	for range k.parts {
		rules.SplitKeys.UncopiedMs = append(rules.SplitKeys.UncopiedMs, uncopiedMs)
	}

	for range 2 {
		k.ms += day
		for _, p := range k.parts {
			rules.Logs[p.Number] = compact.LogPosition{NowMs: k.ms, LocalStart: p.Next}
		}
		_, state := k.Files(k.parts[0])
		if _, _, err := compact.MaintainHidden(k.Context(), k.Opened(k.parts[0]), state, state.Fence, rules); err != nil {
			k.Fatal(err)
		}
	}
}

func (k *keyed) expectTombstones(partition int32, want int64) {
	k.Helper()
	_, state := k.Files(k.parts[0])
	hidden, err := k.Opened(k.parts[0]).Hidden(k.Context(), state)
	if err != nil {
		k.Fatal(err)
	}
	if got, _ := hidden.Tombstones.Count(partition); got != want {
		k.Fatalf("partition %d has %d tombstones, want %d", partition, got, want)
	}
}

func TestAKeyHasTheRowOfItsLastAppendToAnyPartition(t *testing.T) {
	type latest struct {
		keyindex.Arrival
		value string
	}
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			k := newKeyed(t, 3)
			k.live.settings.MemoryBytes = 16 * 40 * rowBytes // several chunks, and several batches of keys
			random := rand.New(rand.NewPCG(seed, 7))
			model := map[string]map[int]latest{} // by key and partition
			starts := make([]int64, 3)

			for step := range 60 {
				for range 1 + random.IntN(12) {
					key, value := fmt.Sprint("k", random.IntN(150)), fmt.Sprint(k.ms)
					partition := keyhash.Java([]byte(key), 3)
					if step > 10 && random.IntN(3) == 0 {
						partition = random.IntN(3)
					}
					if random.IntN(5) == 0 {
						value = ""
					}

					k.put(partition, key, value)
					if model[key] == nil {
						model[key] = map[int]latest{}
					}
					model[key][partition] = latest{keyindex.Arrival{Offset: k.parts[partition].Next - 1, AppendMs: k.ms}, value}
				}

				switch one := random.IntN(3); {
				case step%20 == 5:
					k.copyAll(k.parts...)
					k.mergeFiles()
				case step%20 == 19:
					starts[one] += 10
					k.Do("HSET", k.parts[one].Keys.Segments, "start", fmt.Sprint(starts[one]))
				case step > 5 && random.IntN(5) == 0:
					k.copyAll(k.parts[one])
				}

				var want []string
				for key, partitions := range model {
					var last latest
					for p, record := range partitions {
						if record.Offset >= starts[p] && record.AppendMs > last.AppendMs {
							last = record
						}
					}
					if last.value != "" {
						want = append(want, key+" "+last.value)
					}
				}
				if step%4 == 0 {
					k.expectEverywhere(want...)
				} else {
					k.expect("key value", want...)
				}
			}
		})
	}
}

func TestKeysThatMoveToAnAddedPartitionHaveOneRow(t *testing.T) {
	k := newKeyed(t, 2)
	write := func(value string) (rows []string) {
		for i := range 50 {
			key := fmt.Sprint("k", i)
			k.put(keyhash.Librdkafka([]byte(key), len(k.parts)), key, value)
			rows = append(rows, key+" "+value)
		}
		return rows
	}
	old := write("old")
	k.copyAll(k.parts...)
	k.expectEverywhere(old...)

	k.parts = append(k.parts, k.AddPartition(k.parts[0].Topic))
	rows := write("new")
	k.expectEverywhere(rows...)
	k.copyAll(k.parts...)
	k.expectEverywhere(rows...)

	if copied := len(k.Rows(k.parts[0])) + len(k.Rows(k.parts[1])) + len(k.Rows(k.parts[2])); copied <= len(rows) {
		t.Errorf("the copied table has %d rows, so it has lost the old ones", copied)
	}
}

func TestATombstoneStaysWhileItHidesARowOfAnotherPartition(t *testing.T) {
	k := newKeyed(t, 2)
	k.put(0, "a", "1")
	k.put(0, "b", "1")
	for _, key := range []string{"a", "c", "d"} {
		k.put(1, key, "")
	}

	k.copyAll(k.parts[1])
	k.expireTombstones(0) // The row is not copied yet.
	k.expectTombstones(1, 3)

	k.copyAll(k.parts...)
	for range 2 {
		k.expireTombstones(math.MaxInt64)
		k.expectTombstones(1, 1)
		k.expectEverywhere("b 1")
	}

	k.put(0, "a", "2")
	k.copyAll(k.parts...)
	k.expireTombstones(math.MaxInt64)
	k.expectTombstones(1, 0)
	k.expectEverywhere("a 2", "b 1")
}

func TestAllProcessesAgreeAfterAnEngineDeletesTheLatestRowOfAKeyPastTheCatalog(t *testing.T) {
	k := newKeyed(t, 2)
	k.put(0, "a", "old")
	k.put(1, "a", "new")
	k.put(1, "b", "new")
	k.copyAll(k.parts...)
	k.expectEverywhere("a new", "b new")

	files, _ := k.Files(k.parts[1])
	table := k.Opened(k.parts[1])
	tx := tabletest.UncheckedTransaction(table, tabletest.State(t, table))
	tabletest.RequireOK(t, tabletest.PositionDeletes(t, table, files[0], 0)(tx))
	_, err := tx.Commit(t.Context())
	tabletest.RequireOK(t, err)
	k.expectEverywhere("a old", "b new")
}

func TestADeleteAfterWhichAnOldRowWouldReturnIsRefused(t *testing.T) {
	k := newKeyed(t, 2)
	k.put(0, "a", "old")
	k.put(1, "a", "new")
	k.put(1, "b", "new")
	k.put(1, "c", "new")
	k.copyAll(k.parts...)
	table := k.Opened(k.parts[1])
	older, _ := k.Files(k.parts[0])
	newer, _ := k.Files(k.parts[1])

	err := tabletest.Stage(t, table, tabletest.PositionDeletes(t, table, newer[0], 0)).Send()
	if err == nil || !strings.Contains(err.Error(), "delete by key") {
		t.Fatalf("got %v, want a refusal", err)
	}
	tabletest.DeletePositions(t, table, 1, newer[0].Location, 1)
	k.expectEverywhere("a new", "c new")

	byKey := tabletest.Stage(t, table,
		tabletest.PositionDeletes(t, table, newer[0], 0), tabletest.PositionDeletes(t, table, older[0], 0))
	tabletest.RequireOK(t, byKey.Send())
	k.expectEverywhere("c new")
}

func TestAKeyKeepsOneRowIfTheOrderWithinAMillisecondIsCircular(t *testing.T) {
	for copied := range 4 {
		t.Run(fmt.Sprint(copied), func(t *testing.T) {
			k := newKeyed(t, 2)
			for i, record := range []struct{ partition, timestamp int }{{0, 9}, {1, 5}, {0, 1}} {
				k.putAtOnce(record.partition, "a", "v", record.timestamp)
				if i < copied {
					k.copyAll(k.parts[record.partition])
				}
				k.expectEverywhere("a v")
			}
		})
	}
}

func TestASmallTableHasOneRowOfEachKeyAsSoonAsItsTopicIsCompacted(t *testing.T) {
	r := newRig(t)
	k := &keyed{rig: r, parts: r.topic(2), ms: r.Now() - 60_000}
	k.put(0, "a", "1")
	k.put(1, "a", "2")
	k.put(1, "b", "1")
	k.put(0, "b", "")
	k.copyAll(k.parts...)

	r.alter(k.parts[0], compacted)
	k.expectEverywhere("a 2")
}
