package erasecommand

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
)

// maxNamedRows bounds the rows that a report names by their offsets.
const maxNamedRows = 1000

// rowList counts rows, and remembers the first ones.
type rowList struct {
	count   int
	offsets map[int32][]int64 // by partition
}

func (l *rowList) add(partition int32, offset int64) {
	if l.offsets == nil {
		l.offsets = map[int32][]int64{}
	}
	if l.count < maxNamedRows {
		l.offsets[partition] = append(l.offsets[partition], offset)
	}
	l.count++
}

// describe requires at least one row.
func (l *rowList) describe(what string) string {
	first := slices.Min(slices.Collect(maps.Keys(l.offsets)))
	return fmt.Sprintf("%s: %d, the first in partition %d at offset %d", what, l.count, first, l.offsets[first][0])
}

// condition returns SQL that selects the remembered rows, whatever their format and their columns.
func (l *rowList) condition(names datafile.Names) string {
	var terms []string
	for _, p := range slices.Sorted(maps.Keys(l.offsets)) {
		var offsets []string
		for _, offset := range l.offsets[p] {
			offsets = append(offsets, strconv.FormatInt(offset, 10))
		}
		terms = append(terms, fmt.Sprintf("(%q = %d AND %q IN (%s))",
			names.Of(datafile.PartitionID), p, names.Of(datafile.OffsetID), strings.Join(offsets, ", ")))
	}
	return strings.Join(terms, " OR ")
}

// scan judges the rows of files of a state or an earlier one, and calls found for each. It ignores position deletes,
// since the files still hold the bytes of those rows.
func (t *Target) scan(
	ctx context.Context, s *tables.State, c checks, files fileSet, found func(verdict, *kgo.Record) error,
) error {
	cells := s.StoredCells()
	var respelled []string
	if cells.Stored != nil {
		respelled = cells.Respelled()
	}

	for _, p := range slices.Sorted(maps.Keys(files)) {
		err := t.Table.RowsWithCells(ctx, &manifest.Files{}, files[p], cells, func(row *datafile.Row) error {
			r, err := t.recordOf(p, row)
			if err != nil {
				return err
			}

			var v verdict
			if cells.Dropped(row) {
				r.Value = cells.AppendJSON(nil, row)
				v, err = c.judgeFields(ctx, r, respelled)
			} else {
				v, err = c.judge(ctx, r)
			}
			if err != nil {
				return fmt.Errorf("offset %d: %w", row.Offset, err)
			}
			return found(v, r)
		})
		if err != nil {
			return fmt.Errorf("search partition %d: %w", p, err)
		}
	}
	return nil
}

func (t *Target) recordOf(partition int32, row *datafile.Row) (*kgo.Record, error) {
	r := &kgo.Record{
		Topic: t.Topic.Name, Partition: partition, Offset: row.Offset, Timestamp: time.UnixMilli(row.Timestamp),
		Key: row.Key, Value: row.Value,
	}
	err := datafile.EachHeader(row.Headers, func(key, value []byte) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	})
	return r, err
}

// trial is the result of trying a search on the files from which engines have deleted rows.
type trial int

const (
	untried trial = iota // the table no longer has such files
	passed
	failed
)

// try shows that a search can match, while the deleted rows still exist. Afterwards, a misspelt name and an erased one
// look the same.
func (t *Target) try(ctx context.Context, c *check) (trial, error) {
	s, err := t.Table.State(ctx)
	if err != nil {
		return untried, err
	}

	result := untried
	err = expunge.Steps{Table: t.Table}.EachDeletion(ctx, s, func(files map[int32][]manifest.File) error {
		result = failed
		return t.scan(ctx, s, checks{c}, files, func(v verdict, _ *kgo.Record) error {
			if v == matching {
				return errFound
			}
			return nil
		})
	})
	switch {
	case errors.Is(err, errFound):
		return passed, nil
	case errors.Is(err, objstore.ErrNotFound): // an earlier erasure or maintenance is deleting them
		return untried, nil
	}
	return result, err
}
