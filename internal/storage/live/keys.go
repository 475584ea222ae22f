package live

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables/splitkeys"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// A compacted topic's tail follows the rules of its table: within a partition, a key has the row of its newest record,
// unless that deletes the key. Records without a key have none. Unlike the table, a view also hides the rows whose keys
// have a later record in another partition.

// compactChunk removes the rows that queries must not see, and notes the records that delete their keys.
func (j *job) compactChunk(ctx context.Context, c *chunk) error {
	byEvents := j.topic.Config.AppliesDeleteEvents(j.base.HasEventColumns())
	deletesKey := typedcolumns.DeletesKey(byEvents, j.base.Decoding, j.Tier.Schemas)
	for i := range c.runs {
		r := &c.runs[i]
		var seen keyindex.Set
		var newest []datafile.Row
		for _, row := range slices.Backward(r.rows) {
			if row.Key == nil {
				continue
			}
			if _, superseded := seen.Put(row.Key, keyindex.Row{}); superseded {
				continue
			}
			deletes, err := deletesKey(ctx, &row.Record)
			switch {
			case err != nil:
				return fmt.Errorf("partition %d: offset %d: %w", r.partition, row.Offset, err)
			case deletes:
				r.tombstones = append(r.tombstones, row)
			default:
				newest = append(newest, row)
			}
		}
		slices.Reverse(newest)
		r.rows = newest
	}
	return nil
}

// supersedeInTable hides the table's rows that a chunk's records supersede. It returns those records by run.
func (j *job) supersedeInTable(ctx context.Context, p *piece, c *chunk) ([]*splitkeys.Keys, error) {
	newest := make([]*splitkeys.Keys, len(c.runs))
	var position uint32
	for i, r := range c.runs {
		keys := splitkeys.NewKeys(r.partition, len(j.logs))
		for k := range r.tombstones {
			keys.Put(r.tombstones[k].Key, keyindex.Row{}, timesOf(&r.tombstones[k]))
		}
		for k := range r.rows {
			keys.Put(r.rows[k].Key, keyindex.Row{File: p.id, Position: position}, timesOf(&r.rows[k]))
			position++
		}
		newest[i] = keys

		if err := j.hideInPartition(ctx, r.partition, keys); err != nil {
			return nil, err
		}
		if err := j.compareWithTable(ctx, keys); err != nil {
			return nil, err
		}
	}
	return newest, nil
}

func timesOf(row *datafile.Row) splitkeys.Times {
	return splitkeys.Times{AppendMs: row.AppendMs, Timestamp: row.Timestamp}
}

// hideInPartition searches a partition of the table for the keys that the tail has not had before.
func (j *job) hideInPartition(ctx context.Context, partition int32, keys *splitkeys.Keys) error {
	t := j.tail
	if t.replacesBase {
		return nil
	}

	var unseen keyindex.Set
	for key := range keys.All {
		if !t.parts[partition].keys.Has(key) {
			unseen.Put(key, keyindex.Row{})
		}
	}
	if unseen.Len() == 0 {
		return nil
	}
	return t.overlay.HideKeys(ctx, partition, &unseen)
}

// putKeys makes some records the newest of their keys in a partition, and hides the pieces' rows that are then
// superseded or outdated. Rows of dropped pieces need no hiding, and the zero row is in no piece.
func (t *tail) putKeys(partition int32, newest *splitkeys.Keys) error {
	var hidden []keyindex.Row
	for i := range t.parts {
		hidden = append(hidden, newest.Compare(t.parts[i].keys)...)
	}
	hidden = append(hidden, t.parts[partition].keys.Merge(newest)...)

	for _, row := range hidden {
		i := slices.IndexFunc(t.pieces, func(p piece) bool { return p.id == row.File })
		if i < 0 {
			continue
		}
		if err := t.overlay.HideRow(t.pieces[i].file, int64(row.Position)); err != nil {
			return err
		}
	}
	return nil
}
