package tablerepair

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// maxAttempts bounds how often a repair is planned, while a worker keeps committing first.
const maxAttempts = 50

// errOutdated means that the repair must be planned again.
var errOutdated = errors.New("the table or its log changed during the repair")

// Repair repairs the table of a report from Check, and updates the report. Without consent, it leaves a table unchanged
// whose report NeedsConsent. It may be interrupted and repeated.
func (c *Cluster) Repair(ctx context.Context, r *Report, consent bool) {
	x := salvage.New(r.target.Table)
	r.Error = ""
	var err error
	for range maxAttempts {
		err = c.attempt(ctx, r, x, consent)
		again := errors.Is(err, errOutdated) || errors.Is(err, chain.ErrConflict) || errors.Is(err, chain.ErrStale) ||
			errors.Is(err, redisstream.ErrFenced)
		if !again {
			r.setError(err)
			return
		}
	}
	r.setError(fmt.Errorf("%w: if the topic is busy, pause its producers for the repair", err))
}

func (c *Cluster) attempt(ctx context.Context, r *Report, x *salvage.Salvager, consent bool) error {
	earlier := *r
	s, err := c.plan(ctx, r, x)
	switch {
	case err != nil:
		return err
	case !r.Damaged(): // the previous attempt has done enough
		*r = earlier
		r.Repaired = true
		return nil
	case r.NeedsConsent() && !consent:
		return nil
	}

	// A directory that was unmounted during the plan would have looked like lost files.
	if err := c.CheckStore(ctx); err != nil {
		return err
	}
	if s.State == nil {
		if err := remote.CreateTable(ctx, r.target.Table, r.target.Topic); err != nil {
			return err
		}
		return errOutdated
	}

	if err := c.eachLog(ctx, r, c.sealLost); err != nil {
		return err
	}

	// Redis must stop dropping the records that the table is about to give up.
	keepInRedis := func(ctx context.Context) error { return c.eachLog(ctx, r, c.lowerTieredEnd) }
	after, err := x.Commit(ctx, s, c.Options, keepInRedis)
	if err != nil {
		return err
	}
	_ = c.Hint.Store(ctx, r.Location, after.Version()) // without it, brokers only notice the commit later

	// A worker may have recorded the table's former ends again just before the commit.
	if err := keepInRedis(ctx); err != nil {
		return err
	}
	r.Repaired = true
	return nil
}

// log is a partition under repair, with what is needed to change it in Redis.
type log struct {
	*salvage.Partition
	keys  redisstream.Keys
	claim redisstream.Claim
}

// eachLog calls do for the report's partitions that Redis has.
func (c *Cluster) eachLog(ctx context.Context, r *Report, do func(context.Context, log) error) error {
	for _, p := range r.Partitions {
		keys := redisstream.NewKeys(c.Namespace, r.Topic, p.Partition)
		claim, err := c.Messages.CurrentClaim(ctx, keys, hex.EncodeToString(r.target.Topic.ID[:]))
		if err == nil {
			err = do(ctx, log{p, keys, claim})
		}
		if err != nil && !errors.Is(err, redisstream.ErrDeleted) {
			return fmt.Errorf("partition %d: %w", p.Partition, err)
		}
	}
	return nil
}

func (c *Cluster) lowerTieredEnd(ctx context.Context, l log) error {
	if len(l.FromRedis)+len(l.Lost.From(l.End)) == 0 {
		return nil
	}

	tieredEnd, err := c.Messages.LowerTiered(ctx, l.keys, l.claim, l.End)
	if err == nil && tieredEnd > l.End { // the records have left Redis since the plan
		return errOutdated
	}
	return err
}

// sealLost seals an open segment with lost references. Consumers pass those only after the segment's copy.
func (c *Cluster) sealLost(ctx context.Context, l log) error {
	status, err := c.Messages.ReadStatus(ctx, l.keys)
	if err != nil || status.Length == 0 || l.Lost.End() <= max(l.End, status.FirstOffset) {
		return err
	}

	_, _, err = c.Messages.Roll(ctx, l.keys, l.claim, status.Open)
	if errors.Is(err, redisstream.ErrNotOpen) { // it has just been sealed
		return nil
	}
	return err
}
