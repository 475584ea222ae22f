package compaction

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/storage/worker/compaction/rewrite"
)

// A stream's fill is its entries per node, compared with that before any were removed. A rewrite copies that share of
// the stream to free the rest. So it waits until the fill is below rewriteFill, or below rewriteFillThrottled while
// producers are waiting for memory. A stream with fewer than minRewriteNodes nodes has too little to free.
const (
	rewriteFill          = 0.7
	rewriteFillThrottled = 0.9
	minRewriteNodes      = 8
)

// smallCopy is the size of a copy that even a full Redis can hold.
const smallCopy = 256 << 10

// rewriteTries is how often a copy is attempted if the log's head keeps being trimmed.
const rewriteTries = 3

// finishInterrupted completes the move, or removes the copy, that an interrupted rewrite has left.
func (p *pass) finishInterrupted(ctx context.Context, hasRewrite bool) error {
	if p.status.Compaction.Moving {
		if _, err := p.finishMove(ctx, p.redis.ResumeMove(p.status)); err != nil {
			return err
		}
	}
	if !hasRewrite {
		return nil
	}
	return p.localStore.DropRewrite(ctx, p.redis.Keys, p.redis.Claim)
}

// rewrite rewrites the sparse streams to free the memory of their removed entries.
func (p *pass) rewrite(ctx context.Context) error {
	if p.state.throttled { // earlier passes may have left holes below the normal threshold
		for number, before := range p.status.Compaction.Densities {
			if err := p.markIfSparse(ctx, number, before); err != nil {
				return err
			}
		}
	}
	maps.Copy(p.sparse, p.status.Compaction.PendingRewrites)
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(p.sparse))) { // a move renumbers the later streams
		freed, err := p.rewriteStream(ctx, number)
		p.observer.StreamRewritten(freed, err)
		switch {
		case postponed(err):
			p.log.Info("the memory of compacted records cannot be freed yet", "stream", p.redis.Stream(number),
				"reason", err)
		case err != nil:
			return err
		}
	}
	return nil
}

// rewriteStream copies a stream, which native readers do not notice. If Redis lacks the memory for that, it moves it.
func (p *pass) rewriteStream(ctx context.Context, number int64) (freed int64, err error) {
	before, err := p.memoryUsage(ctx, number)
	if err != nil {
		return 0, err
	}
	percent, _ := strconv.ParseInt(p.sparse[number], 10, 64)
	fits, err := p.hasMemoryFor(ctx, before/100*percent)
	if err != nil {
		return 0, err
	}
	if fits {
		err = p.copyStream(ctx, number)
	}
	cannotWait := p.state.throttled && postponed(err) // producers are waiting for the memory
	if !fits || cannotWait {
		number, err = p.finishMove(ctx, p.redis.NewMove(p.status, number))
	}
	if err != nil {
		return 0, err
	}
	after, err := p.memoryUsage(ctx, number)
	if err == nil && number != p.redis.Open {
		_, err = p.redis.UpdateSize(ctx, number, after)
	}
	return max(0, before-after), err
}

func (p *pass) copyStream(ctx context.Context, number int64) (err error) {
	for range rewriteTries {
		if _, err = p.redis.Rewrite(ctx, number); !errors.Is(err, rewrite.ErrChanged) {
			break
		}
	}
	return err
}

// postponed reports whether a copy failed in a way that a later one may not.
func postponed(err error) bool {
	return errors.Is(err, rewrite.ErrPending) || errors.Is(err, rewrite.ErrChanged) || errors.Is(err, rewrite.ErrOutpaced)
}

// finishMove completes a move, reads the renumbered streams and returns the number of the rewritten one.
func (p *pass) finishMove(ctx context.Context, m *rewrite.StreamMove) (number int64, err error) {
	number, err = m.Finish(ctx)
	if err != nil {
		return 0, err
	}
	moved, err := p.localStore.ReadStatus(ctx, p.redis.Keys)
	if err != nil {
		return 0, err
	}
	// If the log has rolled since, the next write fails: it compares the Writer's open segment.
	p.status.Open = moved.Open
	p.status.Segments = moved.Segments
	p.status.Compaction = moved.Compaction
	clear(p.densities) // Compaction.Densities has them under the new numbers
	return number, nil
}

// memoryUsage returns the bytes that a stream uses in Redis.
func (p *pass) memoryUsage(ctx context.Context, number int64) (int64, error) {
	usages, err := p.localStore.MemoryUsage(ctx, []string{p.redis.Stream(number)}, 0)
	if err != nil {
		return 0, err
	}
	return usages[0], nil
}

// hasMemoryFor reports whether Redis can hold a copy of need bytes. Most of its free memory is left to producers and to
// the passes over other partitions.
func (p *pass) hasMemoryFor(ctx context.Context, need int64) (bool, error) {
	used, limit, err := p.localStore.MemoryOf(ctx, p.localStore.ShardOf(p.redis.Keys.Stream))
	return limit == 0 || need <= max((limit-used)/3, smallCopy), err
}
