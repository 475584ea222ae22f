package compaction

import (
	"context"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// A topic that was switched to compaction may still hold batch entries. Redis cannot change an entry, so a stream in
// which batches lose some of their records is rewritten, with smaller batches under the same ids.

// replacement is a batch entry without its obsolete records.
type replacement struct {
	id    redisstream.ID
	batch []byte
}

// sweepBatch decides which records of a batch entry stay, and reports whether it could read them.
func (p *pass) sweepBatch(e *redisstream.Entry) bool {
	b, err := e.OpenBatch()
	if err != nil {
		p.err = err
		return false
	}
	defer b.Release()
	raw, kept := b.Filter(func(r *record.Record) bool {
		if r.Offset >= p.to {
			return true
		}
		return r.Offset >= p.state.start && p.sweepRecord(r)
	})
	p.removed += int64(b.Count - max(kept, 1)) // removing an entry counts one more
	if kept == 0 {
		p.toRemove = append(p.toRemove, e.ID)
	} else if raw != nil {
		p.replaced = append(p.replaced, replacement{e.ID, raw})
	}
	return true
}

// replace extends the stream's rewrite up to the last replacement. Obsolete entries before it must have been removed.
func (p *pass) replace(ctx context.Context, number int64) error {
	if len(p.replaced) > 0 && p.copy == nil && p.move == nil {
		if err := p.beginReplacing(ctx, number); err != nil {
			return err
		}
	}
	for _, r := range p.replaced {
		err := p.checkServer()
		if err != nil {
			return err
		}
		if p.move != nil {
			err = p.move.Replace(ctx, r.id, r.batch)
		} else {
			err = p.copy.Replace(ctx, r.id, r.batch)
		}
		if err != nil {
			return err
		}
	}
	p.replaced = nil
	return nil
}

// beginReplacing chooses between a copy and a move. Under pressure it moves, since a copy may be postponed.
func (p *pass) beginReplacing(ctx context.Context, number int64) error {
	bytes, err := p.memoryUsage(ctx, number)
	if err != nil {
		return err
	}
	fits, err := p.hasMemoryFor(ctx, bytes)
	if fits && !p.state.throttled {
		p.copy = p.redis.NewCopy(number)
	} else {
		p.move = p.redis.NewMove(p.status, number)
	}
	return err
}

// finishReplacing puts the rewritten stream in the place of the original.
func (p *pass) finishReplacing(ctx context.Context, number int64) error {
	err := p.checkServer()
	if err != nil {
		return err
	}
	if p.move != nil {
		number, err = p.finishMove(ctx, p.move)
	} else {
		_, err = p.copy.Finish(ctx)
	}
	if err != nil {
		return err
	}
	p.copy, p.move = nil, nil
	return p.finishStream(ctx, number, redisstream.Density{})
}
