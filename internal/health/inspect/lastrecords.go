package inspect

import (
	"context"
	"fmt"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// keyComparison checks that a compacted partition has a row for exactly the last record of each live key. Any offset
// may lack its row there, so a comparison of offsets cannot tell. It uses the records that consumers get besides the
// rows: those in Redis, and the hidden tombstones.
type keyComparison struct {
	*verification
	outdated *roaring64.Bitmap // the offsets of rows whose key has a later record
	absent   *roaring64.Bitmap // the offsets of last records that should have a row
}

// compareKeys reports the keys on which consumers and queries disagree. The partition must not be dirty.
func (v *verification) compareKeys(ctx context.Context) error {
	keys, _ := v.table.hidden.Tombstones.Count(v.part.Partition)
	if v.log != nil {
		keys += v.part.End - v.part.Log.LocalStart
	}

	c := &keyComparison{verification: v, outdated: roaring64.New(), absent: roaring64.New()}
	for last := range keyindex.Shares(keys) {
		if err := c.compareShare(ctx, last); err != nil {
			return err
		}
	}

	c.reportEach(c.outdated, "queries see the row at offset %d, but consumers get a later record for its key")
	c.reportEach(c.absent, "consumers get offset %d as the last record of its key, but the table has no row for it")
	return nil
}

func (c *keyComparison) reportEach(offsets *roaring64.Bitmap, format string) {
	for i := offsets.Iterator(); i.HasNext(); {
		offset := int64(i.Next())
		c.problem("", offset, fmt.Sprintf(format, offset)+": produce the key's last record again")
	}
}

func (c *keyComparison) compareShare(ctx context.Context, last *keyindex.LastOffsets) error {
	table := c.table.found.Open
	tombstones := c.table.hidden.Tombstones
	err := table.Rows(ctx, tombstones, tombstones.Data[c.part.Partition], func(row *datafile.Row) error {
		last.Put(row.Key, row.Offset)
		return nil
	})
	if err != nil {
		return err
	}

	values, err := c.readLog(ctx, last)
	if err != nil {
		return err
	}
	for offset := range last.All {
		if values.Contains(uint64(offset)) {
			c.absent.Add(uint64(offset))
		}
	}

	return table.Rows(ctx, c.table.files, c.table.files.Data[c.part.Partition], func(row *datafile.Row) error {
		switch offset := last.Get(row.Key); {
		case offset > row.Offset:
			c.outdated.Add(uint64(row.Offset))
		case offset >= 0:
			c.absent.Remove(uint64(offset))
		}
		return nil
	})
}

// readLog adds Redis's copied records to last. It returns the offsets of those that need a row unless a later record
// has their key.
func (c *keyComparison) readLog(ctx context.Context, last *keyindex.LastOffsets) (*roaring64.Bitmap, error) {
	values := roaring64.New()
	log := c.source.openLog(c.table, c.part)
	if log == nil {
		return values, nil
	}

	// Delete events count whatever the topic's settings are, because those may have changed since the copy.
	state := c.table.found.State
	deletesKey := typedcolumns.DeletesKey(true, state.Decoding, c.source.Columns.Schemas)
	from := max(state.Erased[c.part.Partition], state.Starts[c.part.Partition])
	err := log.each(ctx, func(r *record.Record) error {
		last.Put(r.Key, r.Offset)
		deletes, err := deletesKey(ctx, r)
		if !deletes && r.Offset >= from {
			values.Add(uint64(r.Offset))
		}
		return err
	})

	// A row may also be absent because of a record that has just left Redis, or a DELETE that has yet to reach it.
	if log.overtaken || state.Unchecked() {
		values.Clear()
	}
	return values, err
}
