package partition_test

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// gap returns what MeasureGap must find.
func (m *txnModel) gap(from int) partition.Gap {
	for offset, state := range m.state {
		if state == "open" {
			return partition.Gap{End: int64(max(offset, from))}
		}
		if state == "committed" && offset >= from {
			return partition.Gap{End: int64(offset), RecordFollows: true}
		}
	}
	return partition.Gap{End: int64(len(m.state))}
}

func TestAnyBrokerMeasuresGapsOfMarkersAndAbortedRecords(t *testing.T) {
	s := redistest.Start(t)
	store := instantL0{&fakeL0{}}
	leader := newBroker(t, s, "1/a", nil, partition.Dependencies{L0: store})

	var moved atomic.Bool
	moved.Store(true)
	elsewhere := movable(&moved)
	elsewhere.L0 = store
	other := newBroker(t, s, "2/b", nil, elsewhere)

	ref := newRef("t")
	rng := rand.New(rand.NewPCG(1, 2))
	var model txnModel
	for range 8 {
		for range 20 {
			model.write(leader, ref, rng)
		}
		for from := range model.state {
			got, err := other.MeasureGap(t.Context(), ref, int64(from))
			if want := model.gap(from); err != nil || got != want {
				t.Fatalf("from %d: got %+v and %v, want %+v", from, got, err, want)
			}
		}
	}
}
