package api

import (
	"context"
	"maps"
	"sync"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// A power failure can take the end of a log, whose offsets then go to other records. A consumer that had read that end
// notices from the leader epoch (KIP-320). One that sends no epoch would skip the new records, so it gets only records
// that are on disk.

// maxSyncedLogs bounds the memory for deleted partitions and past epochs. A forgotten log costs one more sync.
const maxSyncedLogs = 100_000

// syncedLogs remembers how far the logs are on disk, so that a consumer that is behind waits for no sync. It is safe for
// concurrent use.
type syncedLogs struct {
	sync func(context.Context) error // Deps.SyncRecords

	mu   sync.Mutex
	ends map[logEpoch]int64
}

type logEpoch struct {
	partition.Ref
	leaderEpoch int32
}

// awaitDisk holds a response back until the records for a consumer without leader epochs are on disk.
func (f *fetch) awaitDisk() {
	logs := f.handler.synced
	if logs.sync == nil {
		return
	}

	unsynced := map[logEpoch]int64{}
	for i := range f.partitions {
		p := &f.partitions[i]
		if p.params.leaderEpoch >= 0 || p.records.Len() == 0 {
			continue
		}
		log := logEpoch{p.view.ref(p.partition), p.bounds.LeaderEpoch}
		if p.next > logs.end(log) {
			unsynced[log] = p.bounds.HighWatermark
		}
	}
	if len(unsynced) == 0 {
		return
	}

	// Consumers must be able to drain a broker whose disk is full, so a sync is tried only once for the same records. It
	// therefore must not end with this consumer's connection.
	if err := logs.sync(context.WithoutCancel(f.call.ctx)); err != nil {
		f.call.log().Warn("serving records that are not on disk to a consumer without leader epochs", "error", err)
	}
	logs.setEnds(unsynced)
}

func (s *syncedLogs) end(log logEpoch) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ends[log]
}

func (s *syncedLogs) setEnds(ends map[logEpoch]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ends == nil || len(s.ends) > maxSyncedLogs {
		s.ends = map[logEpoch]int64{}
	}
	maps.Copy(s.ends, ends)
}
