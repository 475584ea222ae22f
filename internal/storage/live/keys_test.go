package live

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

// unpaced lets the table be written as often as a test likes.
func (r *rig) unpaced() {
	unlimited := newGate()
	unlimited.writes.SetLimit(rate.Inf)
	r.live.gates[r.entry().Location] = unlimited
	r.live.uploads.SetLimit(rate.Inf)
	r.live.budget.work.SetLimit(rate.Inf)
}

func TestACompactedTopicHasTheNewestRowOfEachKey(t *testing.T) {
	r := newRig(t)
	p := r.topic(2, compacted, asJSON)
	r.unpaced()
	r.live.settings.MemoryBytes = 16 * 40 * rowBytes
	random := rand.New(rand.NewPCG(1, 2))
	type row struct{ offset, n int64 }
	model := map[[2]int]row{} // by partition and key
	starts := make([]int64, len(p))
	for step := range int64(70) {
		for range 1 + random.IntN(4) {
			key := random.IntN(50)
			partition := key % len(p)
			if random.IntN(5) == 0 {
				send(p[partition], fmt.Sprint("k", key))
				delete(model, [2]int{partition, key})
				continue
			}
			model[[2]int{partition, key}] = row{p[partition].Next + 1, step}
			send(p[partition], fmt.Sprintf(`k%d={"n":-1}`, key), fmt.Sprintf(`k%d={"n":%d}`, key, step))
		}
		switch step {
		case 15, 60:
			r.copyAll(p...)
		case 45:
			r.copyAll(p[0])
		case 30, 65:
			starts[1] += 15
			r.Do("HSET", p[1].Keys.Segments, "start", fmt.Sprint(starts[1]))
		}
		var want []string
		for at, newest := range model {
			if newest.offset >= starts[at[0]] {
				want = append(want, fmt.Sprintf("%d k%d %d", at[0], at[1], newest.n))
			}
		}
		r.expect("partition key n", want...)
	}
}

func TestADeleteEventRemovesItsRow(t *testing.T) {
	r := newRig(t)
	p := r.topic(1, compacted, asJSON, "remote.storage.iceberg.value.unwrap=debezium")[0]
	event := func(id int, op, after string) string {
		return fmt.Sprintf(`%d={"before":null,"after":%s,"source":{},"op":"%s"}`, id, after, op)
	}
	send(p, event(1, "c", `{"city":"Oslo"}`), event(2, "c", `{"city":"Rome"}`))
	r.copyAll(p)
	send(p, event(1, "u", `{"city":"Bern"}`), event(3, "c", `{"city":"Riga"}`))
	r.expect("key city _op", "1 Bern u", "2 Rome c", "3 Riga c")
	send(p, event(2, "d", "null"), event(3, "d", "null"))
	r.expect("key city _op", "1 Bern u")
}

func TestDeleteEventsApplyUntilUnwrapIsSetToNone(t *testing.T) {
	const unwrap = "remote.storage.iceberg.value.unwrap"
	const created = `={"before":null,"after":{"n":1},"source":{},"op":"c"}`
	const deleted = `={"before":{"n":1},"after":null,"source":{},"op":"d"}`
	r := newRig(t)
	p := r.topic(1, compacted, unwrap+"=debezium")[0]
	send(p, "a"+created, "b"+created)
	r.copyAll(p)

	r.alter(p, unwrap)
	send(p, "a"+deleted)
	r.expect("key _op", "b c")
	r.copyAll(p)
	r.expect("key _op", "b c")

	r.alter(p, unwrap+"=none")
	send(p, "b"+deleted)
	r.expect("key _op", "b d")
	r.copyAll(p)
	r.expect("key _op", "b d")
}

func TestASmallTableIsCompactedAsSoonAsItsTopicIs(t *testing.T) {
	r := newRig(t)
	p := r.topic(1)[0]
	send(p, "a=1", "b=1", "=no key", "a=2", "c=1", "c")
	r.copyAll(p)
	r.alter(p, compacted)
	r.expect("key value", "a 2", "b 1")
	send(p, "b=2")
	r.expect("key value", "a 2", "b 2")
}

func TestALoadSucceedsAfterTheStoreFailedAtAnyRequest(t *testing.T) {
	r := newRig(t)
	p := r.topic(1, compacted)[0]
	cut := storetest.NewCut(r.Plain)
	r.live.Tier.Store = cut
	r.unpaced()
	var records []string
	for key := range 40 {
		records = append(records, fmt.Sprint(key, "=old"))
	}
	send(p, records...)
	r.copyAll(p)
	err := errors.New("not tried")
	for requests := 0; err != nil; requests++ {
		send(p, fmt.Sprint(requests, "=new"), fmt.Sprint("hot=", requests))
		cut.Limit(requests, storetest.Before, func() {})
		err = r.refresh()
		cut.Limit(-1, storetest.Before, nil)
		want := []string{fmt.Sprint("hot ", requests)}
		for key := range records {
			value := "old"
			if key <= requests {
				value = "new"
			}
			want = append(want, fmt.Sprint(key, " ", value))
		}
		r.expect("key value", want...)
	}
}

func TestFlattenedEventsDeleteRowsOnlyWhileTheTopicSaysSo(t *testing.T) {
	const unwrap = "remote.storage.iceberg.value.unwrap"
	r := newRig(t)
	p := r.topic(1, compacted, asJSON)[0]
	send(p, `a={"n":1}`, `b={"n":2,"__deleted":"true"}`, `c={"n":3}`, `d={"n":4}`)
	r.copyAll(p)
	r.expect("n", "1", "2", "3", "4")

	r.alter(p, unwrap+"=debezium-flat")
	r.expect("n", "1", "3", "4")
	r.backfill(p)
	_, state := r.Files(p)
	rules := r.Copier(r.LocalStore).CompactRules(p.Topic, state, nil)
	if _, err := compact.Dirty(t.Context(), r.Opened(p), state, state.Fence, []int32{0}, 1<<30, rules); err != nil {
		t.Fatal(err)
	}
	r.expectThroughout(p, "n", "1", "3", "4")

	r.alter(p, "remote.storage.iceberg.value.delete.markers=cdc_op")
	send(p, `a={"n":5,"__deleted":"true"}`, `c={"n":3,"cdc_op":"d"}`)
	r.expectThroughout(p, "n", "4", "5")

	r.alter(p, unwrap)
	send(p, "d=null")
	r.expectThroughout(p, "n", "5")

	r.alter(p, unwrap+"=none")
	send(p, `e={"n":6,"cdc_op":"d"}`)
	r.expectThroughout(p, "n", "5", "6")
}
