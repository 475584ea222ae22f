package lookup

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

func TestUncopiedRecordsComeBeforeTheTable(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1)[0]
		r.expect("a")

		send(p, "a=1", "b=1", "c=1", "a=2", "=of the empty key", "e=")
		r.expect("a=2", "b=1", "c=1", "d", "=of the empty key", "e=")
		r.copyAll(p)
		r.expect("a=2", "b=1", "c=1", "d", "=of the empty key", "e=")

		send(p, "a=3", "b", "")
		r.expect("a=3", "b", "c=1", "")
		r.copyAll(p)
		r.expect("a=3", "b", "c=1", "")

		send(p, "b=4")
		r.expect("b=4", "b=4")
		r.copyAll(p)
		r.expect("a=3", "b=4")
	})
}

func TestRandomWritesAndCopiesMatchAMap(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		random := rand.New(rand.NewPCG(7, 7))
		parts := r.topic(3)
		latest := map[int]string{}
		for step := range 120 {
			number := random.IntN(len(parts))
			var records []string
			for range 1 + random.IntN(5) {
				key := number + len(parts)*random.IntN(6)
				latest[key] = fmt.Sprintf("k%d=%d", key, random.Int32())
				if random.IntN(5) == 0 {
					latest[key] = fmt.Sprintf("k%d", key)
				}
				records = append(records, latest[key])
			}
			send(parts[number], records...)

			switch {
			case step%25 == 24:
				r.copyAll(parts...)
			case step%7 == 6:
				parts[number].Seal()
			}
			if step%2 == 0 {
				r.expect(slices.Collect(maps.Values(latest))...)
			}
		}
	})
}

func TestKeysWithOneFingerprintKeepTheirOwnRecords(t *testing.T) {
	var one, other string
	byFingerprint := map[keyindex.Fingerprint]string{}
	for n := 0; one == ""; n++ {
		other = fmt.Sprint("key", n)
		fingerprint := keyindex.FingerprintOf([]byte(other))
		one = byFingerprint[fingerprint]
		byFingerprint[fingerprint] = other
	}

	r := newRig(t, 64<<20)
	p := r.topic(1)[0]
	send(p, one+"=1")
	r.expect(one+"=1", other)
	r.copyAll(p)
	r.expect(one+"=1", other)
	send(p, other+"=2")
	r.expect(one+"=1", other+"=2")
	send(p, one+"=3", other)
	r.expect(one+"=3", other)
}

func TestTheLastAppendedRecordWinsAmongPartitions(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		parts := r.topic(3)
		sendAged(parts[2], 3*time.Second, "a=old", "b=old", "c")
		sendAged(parts[1], 2*time.Second, "a=older than the last")
		sendAged(parts[0], time.Second, "a=new", "b", "c=new")

		for range 2 {
			r.expect("a=new", "b", "c=new")
			records, err := r.find("a", "c")
			if err != nil || !slices.Equal(records[0].OtherPartitions, []int32{1, 2}) || records[1].OtherPartitions != nil {
				r.Fatalf("got %+v, %+v and %v", records[0], records[1], err)
			}
			r.copyAll(parts...)
		}
	})
}

func TestAnAddedPartitionIsSearched(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1)[0]
	sendAged(p, time.Second, "a=1")
	r.expect("a=1")

	send(r.AddPartition(p.Topic), "a=2")
	r.expect("a=2")
}

func TestRowsFromBeforeCompactionGiveTheirLatest(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1, "cleanup.policy=delete")[0]
		send(p, "a=1", "b=1", "a=2", "c=1")
		r.copyAll(p)
		send(p, "b", "c=2")
		r.copyAll(p)
		if _, err := r.find("a"); !errors.Is(err, ErrNotCompacted) {
			r.Fatalf("got %v", err)
		}

		r.alter(p, "cleanup.policy=compact")
		r.expect("a=2", "b", "c=2")
	})
}

func TestRecordsBelowTheLogStartAreGone(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1, "cleanup.policy=compact,delete")[0]
		send(p, "a=1", "b=1")
		r.copyAll(p)
		send(p, "c=1", "d=1", "e=1")
		r.expect("a=1", "b=1", "c=1", "d=1")

		r.Do("HSET", p.Keys.Segments, "start", "1")
		r.expect("a", "b=1", "c=1")
		r.Do("HSET", p.Keys.Segments, "start", "3")
		r.expect("a", "b", "c", "d=1", "e=1")
	})
}

func TestARowThatAnEngineDeletesIsGoneAtOnce(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1, "local.retention.ms="+workertest.Hours(1))[0]
		send(p, "a=1", "b=1")
		r.expect("a=1", "b=1")
		r.copyAll(p)
		r.expect("a=1", "b=1")

		files, _ := r.Files(p)
		tabletest.DeletePositions(r.T, r.Opened(p), 0, files[0].Location, 0)
		if p.Status().LocalStart != 0 {
			r.Fatal("Redis has lost its copy, so the test proves nothing")
		}
		r.expect("a", "b=1")
	})
}

func TestADeleteEventDeletesItsKeyBeforeAndAfterTheCopy(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1, "remote.storage.iceberg.value.format=json", "remote.storage.iceberg.value.unwrap=debezium")[0]
	const created = `{"op":"c","source":{},"before":null,"after":{"id":1}}`
	const deleted = `{"op":"d","source":{},"before":{"id":1},"after":null}`
	send(p, "a="+created, "b="+created, "b="+deleted)
	r.expect("a="+created, "b")
	r.copyAll(p)

	send(p, "a="+deleted)
	r.expect("a", "b")
	r.copyAll(p)
	r.expect("a", "b")
}

func TestSharedBatchesAreResolved(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		parts := r.Shared(topicName, 2, map[string]string{"cleanup.policy": "compact"})
		records := func(p *workertest.Part) []byte {
			return encode(p, fmt.Sprintf("k%d=old", p.Number), fmt.Sprintf("k%d=%d", p.Number, p.Next))
		}
		r.AddObjectOf(records, 2, 0, parts...)
		r.expect("k0=0", "k1=0")
		r.AddObjectOf(records, 2, 0, parts[1])
		r.expect("k0=0", "k1=2", "k2")
	})
}

func TestATopicThatIsCreatedAgainHasNoOldKeys(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1)[0]
		sendAged(p, time.Second, "a=old", "b=old")
		before := r.view()

		r.Topics.List = nil
		if _, err := r.find("a"); !errors.Is(err, metadata.ErrUnknownTopic) {
			r.Fatalf("got %v", err)
		}

		// The old topic's records stay in Redis until its deletion is finished.
		next := *p.Topic
		next.ID[0]++
		r.Topics.List = []*metadata.Topic{&next}
		r.expect("a", "b")

		r.Do("DEL", p.Keys.Stream, p.Keys.State("T"))
		send(r.topic(1)[0], "a=superseded", "a=new")
		r.expectOutdated(before, "a")
		r.expect("a=new", "b")
	})
}

func TestSeveralRecordsMustFitTheLimit(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		parts := r.topic(2)
		large, huge := strings.Repeat("x", 600), strings.Repeat("x", 5000)
		send(parts[0], "a="+large, "b="+large, "huge="+huge, "c="+huge, "c=small")
		send(parts[1], "d="+large)

		for range 2 {
			r.expect("huge="+huge, "absent")
			r.expect("a="+large, "c=small")
			for _, keys := range [][]string{{"a", "b"}, {"a", "d"}, {"a", "a"}} {
				if _, err := r.find(keys...); !errors.Is(err, ErrTooLarge) {
					r.Fatalf("%v: got %v", keys, err)
				}
			}
			r.copyAll(parts...)
		}
	})
}

func TestKeysAreCountedByTheirResult(t *testing.T) {
	r := newRig(t, 64<<20)
	p := r.topic(1)[0]
	send(p, "a=1", "b")
	_, _ = r.find("a", "b", "c")
	r.alter(p, "cleanup.policy=delete")
	_, _ = r.find("a", "b", "c")

	if found, absent, failed := r.seen.found.Load(), r.seen.absent.Load(), r.seen.failed.Load(); found != 1 || absent != 2 || failed != 3 {
		t.Errorf("%d found, %d absent, %d failed", found, absent, failed)
	}
}
