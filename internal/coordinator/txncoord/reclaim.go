package txncoord

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// Flink numbers its transactional ids and uses each for one checkpoint, so a job reaches any limit within days. At the
// limit, the oldest ids of the longest such series are deleted before they expire. See docs/adr/transactions.md.

//go:embed scripts/reclaim.lua
var reclaimLua string

const (
	// keptPerSeries is how many of a series' newest committed ids are never reclaimed, and as many of its other idle
	// ones. A job that restarts commits its last checkpoint again, and a running one is about to use its newest id.
	keptPerSeries = 2
	// reclaimShare is the divisor of the limit that gives the ids to delete in one round, which reads all ids.
	reclaimShare = 20
	// fruitlessPause is the multiple of its duration for which a round that found nothing is not repeated.
	fruitlessPause = 10
)

// updateWithinLimit is update for a change that may create an id. It returns txn.ErrTooManyIDs only if no id can be
// reclaimed, and txn.ErrConcurrent if reclaiming takes too long.
func (c *Coordinator) updateWithinLimit(ctx context.Context, id string, ch change) (txn.State, error) {
	for giveUp := time.After(requestWait); ; {
		state, err := c.update(ctx, id, ch)
		if !errors.Is(err, txn.ErrTooManyIDs) {
			return state, err
		}
		select {
		case round := <-c.reclaiming.DoChan("", func() (any, error) { return nil, c.reclaim() }):
			if round.Err != nil {
				c.warn("refusing a transactional producer", "transactional_id", id, "error", round.Err)
				return state, round.Err
			}
		case <-giveUp:
			return state, txn.ErrConcurrent
		case <-ctx.Done():
			return state, txn.ErrConcurrent
		}
	}
}

// reclaim runs one round. It returns nil if a new id may fit now.
func (c *Coordinator) reclaim() error {
	began := c.deps.Now()
	if began.Before(c.nextReclaim) {
		return txn.ErrTooManyIDs
	}
	states := map[string]txn.State{}
	completing := false
	err := c.store.each(c.work, func(id string) bool { return seriesOf(id) != id }, func(id string, s txn.State) {
		if s.SingleUse() && !s.Open() {
			states[id] = s
		}
		recent := began.Sub(time.UnixMilli(s.UpdatedMs)) < requestWait
		if s.SingleUse() && s.Decided() && recent {
			completing = true
		}
	})
	if err != nil {
		return unavailable(err)
	}
	ids := surplus(states)
	switch {
	case len(ids) > 0:
		ids = ids[:min(len(ids), max(c.set.MaxIDs/reclaimShare, 1))]
	case completing: // those ids can be reclaimed once their completion is stored
		time.Sleep(completionDelay)
		return nil
	default:
		now := c.deps.Now()
		c.nextReclaim = now.Add(fruitlessPause * now.Sub(began))
		return txn.ErrTooManyIDs
	}
	if err := c.store.deleteUnchanged(c.work, ids, states); err != nil {
		return unavailable(err)
	}
	idle := began.Sub(time.UnixMilli(states[ids[0]].UpdatedMs)).Round(time.Second)
	c.warn("korvet.broker.max-transactional-ids is reached: deleting old ids that were used only once",
		"ids", len(ids), "example", ids[0], "idle", idle)
	return nil
}

// seriesOf returns an id without its final digits.
func seriesOf(id string) string { return strings.TrimRight(id, "0123456789") }

// surplus returns the ids that may be reclaimed, starting with those that have the most newer ids in their series.
func surplus(states map[string]txn.State) []string {
	type series struct {
		name      string
		committed bool
	}
	type candidate struct {
		id        string
		updatedMs int64
		newer     int
	}
	all := make([]candidate, 0, len(states))
	for id, s := range states {
		all = append(all, candidate{id: id, updatedMs: s.UpdatedMs})
	}
	slices.SortFunc(all, func(a, b candidate) int { // newest first, then by falling number
		return cmp.Or(cmp.Compare(b.updatedMs, a.updatedMs), len(b.id)-len(a.id), strings.Compare(b.id, a.id))
	})
	seen := map[series]int{}
	for i, c := range all {
		s := series{seriesOf(c.id), states[c.id].Phase == txn.CompleteCommit}
		all[i].newer = seen[s]
		seen[s]++
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return a.newer - b.newer })
	var ids []string
	for _, c := range slices.Backward(all) {
		if c.newer >= keptPerSeries {
			ids = append(ids, c.id)
		}
	}
	return ids
}

// deleteUnchanged deletes the ids that still have the given states. A failover that undoes this does no harm.
func (s *store) deleteUnchanged(ctx context.Context, ids []string, states map[string]txn.State) error {
	for page := range slices.Chunk(ids, pageSize) {
		keys := []string{s.idsKey}
		var args []string
		for _, id := range page {
			state := states[id]
			keys = append(keys, s.key(id))
			args = append(args, id, strconv.FormatInt(state.Revision, 10), strconv.FormatInt(state.UpdatedMs, 10))
		}
		ctx, cancel := context.WithTimeout(ctx, s.set.RedisTimeout)
		err := s.reclaimScript.Exec(ctx, s.client, keys, args).Error()
		cancel()
		if err != nil {
			return fmt.Errorf("delete transactional ids: %w", err)
		}
	}
	return nil
}
