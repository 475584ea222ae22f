package worker

import (
	"context"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/worker/planner"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// forRequests seals and copies the topics that a live table, the console or a command has asked for, ahead of their target lag. It
// also asks for a tick, because a copy is requested when a backfill, a rewrite or an erasure begins.
func (r *passRunner) forRequests(ctx context.Context) error {
	requested := r.requests.Take()
	if requested == nil {
		return nil
	}
	topics := slices.DeleteFunc(r.topics.owned(), func(t *metadata.Topic) bool {
		return !requested(t.ID) || t.Config.RemoteCopyDisable
	})
	if len(topics) == 0 {
		return nil
	}
	defer r.copies.wake()

	targets, err := r.load(ctx, topics, math.MaxInt, func(tick.Target) bool { return true })
	if err != nil {
		return err
	}
	return r.carryOut(ctx, targets, r.plan(planner.Requested, targets, pressure.Usage{}))
}
