package lookup

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
)

// readGap is the widest gap between two pages of a row that one request covers.
const readGap = 64 << 10

// searchTable reads the rows of the keys that the tail lacks. A compacted table has one for each key, but rows from before
// the topic was compacted can repeat it.
func (s *partitionSearch) searchTable(ctx context.Context) error {
	for _, file := range s.files {
		if file.Last < s.log.start {
			break
		}
		if err := s.searchFile(ctx, file); err != nil {
			return fmt.Errorf("%s: %w", file.Location, err)
		}
	}
	return nil
}

func (s *partitionSearch) searchFile(ctx context.Context, file *tableFile) error {
	var keys []wanted
	for _, w := range s.keys {
		if s.foundOffset(w.key) < file.Last {
			keys = append(keys, w)
		}
	}
	if len(keys) == 0 {
		return nil
	}

	positions, err := s.candidatesIn(ctx, file, keys)
	if err != nil {
		return err
	}
	return file.data.RowsAt(ctx, file.source, positions, readGap, func(row *datafile.Row) {
		if row.Offset >= s.log.start && s.wants(&row.Record) {
			s.keep(&row.Record, row.AppendMs).Deletes = file.tombstones
		}
	})
}

// candidatesIn returns the ascending positions of a file's undeleted rows that may have one of the keys.
func (s *partitionSearch) candidatesIn(ctx context.Context, file *tableFile, keys []wanted) ([]int64, error) {
	if file.directory == nil {
		s.finder.Observer.KeysScanned()
		return scanFile(ctx, file, keys)
	}

	var positions []int64
	for _, w := range keys {
		for position := range file.directory.Candidates(w.fingerprint) {
			if !file.isDeleted(position) {
				positions = append(positions, position)
			}
		}
	}
	slices.Sort(positions)
	return slices.Compact(positions), nil
}

func scanFile(ctx context.Context, file *tableFile, keys []wanted) (positions []int64, err error) {
	var set keyindex.Set
	for _, w := range keys {
		set.Put(w.key, keyindex.Row{})
	}
	err = file.data.EachKey(ctx, file.source, func(position int64, key []byte) {
		if set.Has(key) && !file.isDeleted(position) {
			positions = append(positions, position)
		}
	})
	return positions, err
}
