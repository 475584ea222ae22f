package partition

import (
	"context"

	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// CheckLogs starts the repair of every log that a new Redis server has only in part. Requests do that too; this covers
// partitions that receive none, before their batches leave the cache. Call it when a server has changed, until it
// reports that every log is whole.
func (m *Manager) CheckLogs(ctx context.Context) (whole bool) {
	var partitions []*Partition
	var keys []redisstream.Keys
	var expected []history
	for _, p := range m.partitions() {
		if h, unchecked := p.uncheckedHistory(); unchecked {
			partitions = append(partitions, p)
			keys = append(keys, p.keys)
			expected = append(expected, h)
		}
	}
	if len(keys) == 0 {
		return true
	}
	ranges, err := m.env.localStore.LogRanges(ctx, keys)
	whole = err == nil
	for i, stored := range ranges {
		switch {
		case stored.Unknown:
			whole = false
		case stored.End >= expected[i].End:
			whole = partitions[i].checkEpochs(ctx, expected[i]) && whole
		default:
			whole = false
			partitions[i].startRepair()
		}
	}
	return whole
}

// uncheckedHistory returns the history with the current server, unless that server is known to have it.
func (p *Partition) uncheckedHistory() (h history, unchecked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h = history{KnownLog: p.knownLogLocked(), server: p.env.localStore.IdentityOf(p.keys.Stream)}
	return h, h.End > 0 && h.server != p.history.server && p.leader.phase != closed
}

// checkEpochs finishes the check of a log that is long enough. If another broker leads it, no fence of this one will
// notice that it has reused offsets, so its leader epochs are compared here.
func (p *Partition) checkEpochs(ctx context.Context, h history) (done bool) {
	fork := h.End
	var stored redisstream.PartitionStatus
	if p.env.cluster.Placement(p.ref) != nil {
		var err error
		stored, err = p.env.localStore.ReadStatus(ctx, p.keys)
		if err != nil {
			return false
		}
		if stored.TopicID == p.topicID {
			fork = epoch.Fork(stored.Epochs, h.End, h.Epochs, h.End)
		}
	}
	var fx effects
	p.mu.Lock()
	if fork < h.End && p.history.server != h.server && p.leader.phase == standby {
		p.reportLoss(Loss{From: fork, To: h.End, Records: h.End - fork, Reused: true}, &fx)
		p.cache.batches.DropRetired(fork)
		p.history.Epochs, p.log.epochs = stored.Epochs, stored.Epochs
	}
	p.history.server = h.server
	p.mu.Unlock()
	p.run(&fx)
	return true
}

func (p *Partition) startRepair() {
	var fx effects
	p.mu.Lock()
	if !p.currentLocked() && !p.repair.active && p.leader.phase != fencing {
		p.repair.wanted = true
		p.seekLeadership(&fx)
	}
	p.mu.Unlock()
	p.run(&fx)
	p.env.schedule(p)
}
