package dispatch

import (
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// contents describes the batches of a read.
type contents struct {
	delivery.Extent
	bytes, records int
}

// scan finds the deliverable records of a page that was read at offset from. Markers, aborted records and the gaps
// of compaction are left out, so that they become done without a member's help.
func scan(page share.Page, from int64) (contents, error) {
	c := contents{Extent: delivery.Extent{From: from, To: from}}
	aborts := redisstream.NewAbortSet(page.Aborted)
	for _, raw := range page.Batches {
		h, _ := batch.Peek(raw)
		c.To = max(c.To, h.LastOffset+1)
		c.bytes += h.Size
		c.records += int(h.Count)
		txn := batch.TxnOf(raw)
		_, aborted := aborts.Find(txn.ProducerID, h.BaseOffset)
		// A batch that was rebuilt from records can be far larger than any that the producer sent.
		whole := h.Codec != batch.None || batch.HasSequence(raw)
		switch {
		case batch.IsControl(raw), txn.Transactional && aborted, h.Count == 0:
		case int64(h.Count) > h.LastOffset-h.BaseOffset:
			c.Runs = append(c.Runs, delivery.Run{First: h.BaseOffset, Last: h.LastOffset, Whole: whole})
		default:
			if err := c.addSparse(raw); err != nil {
				return c, err
			}
		}
	}
	return c, nil
}

// addSparse adds the records of a batch with gaps.
func (c *contents) addSparse(raw []byte) error {
	b, err := batch.Open(raw)
	if err != nil {
		return err
	}
	defer b.Release()
	first := len(c.Runs)
	for cursor, r := b.Cursor(), (record.Record{}); cursor.Next(&r); {
		if last := len(c.Runs) - 1; last >= first && c.Runs[last].Last+1 == r.Offset {
			c.Runs[last].Last++
		} else {
			c.Runs = append(c.Runs, delivery.Run{First: r.Offset, Last: r.Offset})
		}
	}
	return nil
}

// appendAcquired appends the batches that hold acquired records. It leaves other records out of uncompressed batches.
// Clients skip those that remain.
func appendAcquired(dst []byte, batches [][]byte, taken []delivery.Acquired) []byte {
	last := taken[len(taken)-1].Last
	for _, raw := range batches {
		h, _ := batch.Peek(raw)
		taken = from(taken, h.BaseOffset)
		if len(taken) == 0 {
			break
		}
		switch next := taken[0]; {
		case next.First > h.LastOffset:
		case h.Codec != batch.None, next.First <= h.BaseOffset && next.Last >= h.LastOffset:
			dst = append(dst, raw...)
		default:
			rest := taken
			dst = batch.AppendSubset(dst, raw, last, func(offset int64) bool {
				rest = from(rest, offset)
				return len(rest) > 0 && rest[0].First <= offset
			})
		}
	}
	return dst
}

// from drops the ranges that end below offset.
func from(taken []delivery.Acquired, offset int64) []delivery.Acquired {
	for len(taken) > 0 && taken[0].Last < offset {
		taken = taken[1:]
	}
	return taken
}
