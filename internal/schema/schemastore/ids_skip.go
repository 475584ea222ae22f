package schemastore

import (
	"context"
	"math"
	"math/rand/v2"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// A restore skips a random number of blocks in this range. The original takes a block for each thousand schemas, and
// for each restart of Redis after which it registers one.
const minSkippedBlocks, maxSkippedBlocks = 1000, 10_000

// SkipIDs makes a registry that was restored from a backup continue far above its ids. The original may have issued
// more since, as may another restored copy, and clients keep them cached.
func (s *Store) SkipIDs(ctx context.Context) error {
	state, err := s.Current(ctx)
	if err != nil {
		return err
	}

	// A new server continues above all ids that the clock has allowed, which covers an original without a store.
	d := s.ids
	if _, err := d.runByClock(ctx, redisconn.Identity{RunID: "restore"}, state.maxID, false, true); err != nil {
		return unavailable("skip schema ids", err)
	}
	next, err := s.redis.Do(ctx, s.redis.B().Hget().Key(d.key).Field("next").Build()).AsInt64()
	if err != nil {
		return unavailable("skip schema ids", err)
	}

	skipped := blockSize * (minSkippedBlocks + rand.Int64N(maxSkippedBlocks-minSkippedBlocks))
	next += max(0, min(skipped, (math.MaxInt32-next)/2)) // Imported ids can be close to the end.
	text := strconv.FormatInt(next, 10)
	set := s.redis.B().Hset().Key(d.key).FieldValue().FieldValue("next", text).FieldValue("limit", text).Build()
	if err := s.redis.Do(ctx, set).Error(); err != nil {
		return unavailable("skip schema ids", err)
	}

	if s.opt.Archive != nil { // The block outlasts the loss of Redis.
		_, err = s.opt.Archive.reserveBlock(ctx, next/blockSize)
	}
	return err
}
