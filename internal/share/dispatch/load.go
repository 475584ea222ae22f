package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

const (
	// leadWait is how long a load waits for another broker's lease. The client then refreshes its metadata and retries.
	leadWait = time.Second
	// loadTimeout is below the request timeouts of clients, and leaves time to search the remote tier by time.
	loadTimeout = 20 * time.Second
)

// load claims and reads the share-partition, and wakes the fetches that wait for it.
func (p *sharePartition) load() {
	ctx, cancel := context.WithTimeout(p.m.work, loadTimeout)
	defer cancel()
	l := loader{Manager: p.m, group: p.key.group, ref: p.ref}
	window, err := l.load(ctx)
	if errors.Is(err, delivery.ErrCorrupt) {
		p.log().Error("cannot load a share group's state", "error", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.close(fmt.Errorf("load share group %q: %w", p.key.group, err))
		return
	}
	p.window = window
	p.claim, p.leaderEpoch = l.claim, l.bounds.LeaderEpoch
	p.commits.version++ // to store a new start offset, and the leader epoch
	p.commitLocked(p.commits.version)
	p.startArchiving()
	p.wakeAll()
}

// loader is the I/O of loading one share-partition.
type loader struct {
	*Manager
	group  string
	ref    partition.Ref
	bounds partition.Bounds
	claim  sharestore.Claim
	added  bool // the partition was added to a topic that the group was already reading
}

func (l *loader) load(ctx context.Context) (_ *delivery.Window, err error) {
	lead, cancel := context.WithTimeout(ctx, leadWait)
	defer cancel()
	l.bounds, err = l.Logs.Lead(lead, l.ref)
	if err != nil {
		return nil, err
	}
	var stored delivery.Stored
	l.claim, stored, err = l.Store.Claim(ctx, l.group, l.ref, l.bounds.LeaderEpoch, false)
	if errors.Is(err, sharestore.ErrNoState) {
		if err = l.checkAssigned(ctx); err == nil {
			l.claim, stored, err = l.Store.Claim(ctx, l.group, l.ref, l.bounds.LeaderEpoch, true)
		}
	}
	switch {
	case err != nil:
		return nil, err
	case stored.Window == nil:
		start, err := l.firstOffset(ctx)
		return delivery.New(start), err
	}
	return stored.Window, l.truncate(ctx, stored)
}

// checkAssigned allows new state only where deleting the group will find it.
func (l *loader) checkAssigned(ctx context.Context) error {
	topics, err := l.Topics(ctx, l.group)
	if err != nil {
		return fmt.Errorf("%w: %v", sharestore.ErrUnavailable, err) // the cause has a coordinator's error code
	}
	initial, listed := topics[l.ref.ID]
	if !listed {
		return ErrNotAssigned
	}
	l.added = initial > 0 && l.ref.Partition >= initial
	return nil
}

// firstOffset applies share.auto.offset.reset. As in Kafka, an added partition is read from its start, since producers
// may find it before the members do.
func (l *loader) firstOffset(ctx context.Context) (int64, error) {
	reset := l.Config(l.group).Reset
	if reset == share.Earliest || l.added {
		return l.bounds.LogStart, nil
	}
	if age, ok := reset.Age(); ok {
		found, err := l.Logs.OffsetForTime(ctx, l.ref, max(time.Now().Add(-age).UnixMilli(), 0))
		if err != nil || found.Offset >= 0 {
			return found.Offset, err
		}
	}
	return l.bounds.HighWatermark, nil
}

// truncate forgets the records that a failover has lost since the window was stored, as consumers do (KIP-320). New
// records at their offsets would otherwise count as done.
func (l *loader) truncate(ctx context.Context, stored delivery.Stored) error {
	if stored.LeaderEpoch == delivery.NoLeaderEpoch || stored.LeaderEpoch == l.bounds.LeaderEpoch {
		return nil
	}
	_, end, err := l.Logs.EndOfEpoch(ctx, l.ref, stored.LeaderEpoch)
	if err == nil && end >= 0 {
		stored.Truncate(end)
	}
	return err
}
