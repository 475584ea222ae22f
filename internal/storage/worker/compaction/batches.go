package compaction

import (
	"context"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// A topic that was switched to compaction may still hold batch entries. Redis cannot change an entry, so a stream in which
// batches lose some of their records is copied, with smaller batches under the same ids.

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
		return r.Offset >= p.to || r.Offset >= p.state.start && p.sweepRecord(r)
	})
	p.removed += int64(b.Count - max(kept, 1)) // removing an entry counts one more
	if kept == 0 {
		p.gone = append(p.gone, e.ID)
	} else if raw != nil {
		p.replaced = append(p.replaced, replacement{e.ID, raw})
	}
	return true
}

// replace extends the stream's copy up to the last replacement. Obsolete entries before it must have been removed.
func (p *pass) replace(ctx context.Context, number int64) error {
	if len(p.replaced) > 0 && p.copy == nil {
		bytes, err := p.weigh(ctx, number)
		if err == nil {
			err = p.checkRoom(ctx, bytes)
		}
		if err != nil {
			return err
		}
		p.copy = p.redis.NewCopy(number)
	}
	for _, r := range p.replaced {
		if err := p.copy.Replace(ctx, r.id, r.batch); err != nil {
			return err
		}
	}
	p.replaced = nil
	return nil
}

// finishCopy puts the copy in the place of its stream.
func (p *pass) finishCopy(ctx context.Context, number int64) error {
	if err := p.checkServer(); err != nil {
		return err
	}
	if _, err := p.copy.Finish(ctx); err != nil {
		return err
	}
	p.copy = nil
	return p.settle(ctx, number, redisstream.Density{})
}
