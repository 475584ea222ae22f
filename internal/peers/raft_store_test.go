package peers

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// faultyStore refuses terms while it is read-only.
type faultyStore struct {
	*raft.InmemStore
	readOnly atomic.Bool
	stalls   atomic.Int64
}

func (s *faultyStore) SetUint64(key []byte, value uint64) error {
	if s.readOnly.Load() {
		return syscall.EROFS
	}
	return s.InmemStore.SetUint64(key, value)
}

func newReadOnlyStore(ctx context.Context) (*raftStore, *faultyStore) {
	disk := &faultyStore{InmemStore: raft.NewInmemStore()}
	disk.readOnly.Store(true)
	stalled := func(change int) { disk.stalls.Add(int64(change)) }
	return &raftStore{LogStore: disk, StableStore: disk, ctx: ctx, stalled: stalled}, disk
}

func TestRaftStallsUntilItsTermIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, disk := newReadOnlyStore(t.Context())
		time.AfterFunc(2*stallLimit, func() {
			if disk.stalls.Load() != 1 {
				t.Error("the write is not reported as stalled")
			}
			disk.readOnly.Store(false)
		})

		err := store.SetUint64([]byte("term"), 7)
		term, _ := disk.GetUint64([]byte("term"))
		if err != nil || term != 7 || disk.stalls.Load() != 0 {
			t.Errorf("error %v, term %d and %d stalls, want term 7 alone", err, term, disk.stalls.Load())
		}
	})
}

func TestATermThatIsAbandonedAtAStopHasNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), stallLimit/2)
		defer cancel()
		store, disk := newReadOnlyStore(ctx)

		if err := store.SetUint64([]byte("term"), 7); err != nil {
			t.Errorf("Raft would panic: %v", err)
		}
		if disk.stalls.Load() == 0 {
			t.Error("Raft's connections stay open")
		}
		if err := store.Set([]byte("vote"), nil); err == nil {
			t.Error("a vote is stored without its term")
		}
		if err := store.StoreLog(&raft.Log{Index: 1, Term: 7}); err == nil {
			t.Error("an entry is stored without its term")
		}
	})
}
