package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/test/tablefiles"
)

// tableFiles reads the current state of the topic's table. state is nil if there is no table.
func (w *world) tableFiles() (state *tables.State, files *manifest.Files, location string, err error) {
	table, entry := w.table()
	if table == nil {
		return nil, nil, "", nil
	}
	state, err = table.State(w.ctx)
	if errors.Is(err, chain.ErrNoTable) {
		return nil, nil, entry.Location, nil
	}
	if err == nil {
		files, err = table.Files(w.ctx, state)
	}
	if err != nil {
		return nil, nil, entry.Location, fmt.Errorf("read table: %w", err)
	}
	return state, files, entry.Location, nil
}

// checkTable compares the table with the logs: each row is a record of the log, appears once, and no record between the
// log start and the table's end is missing.
func (w *world) checkTable() error {
	state, files, _, err := w.tableFiles()
	if err != nil || state == nil || state.MetadataLocation() == w.remote.checked {
		return err
	}
	if w.remote.checked = state.MetadataLocation(); state.Deleting() {
		return fmt.Errorf("table %s says that it is being deleted", state.MetadataLocation())
	}
	for p := range files.Data {
		if int(p) >= len(w.parts) {
			return fmt.Errorf("the table has files of partition %d", p)
		}
	}
	if err := checkTotals(state, files); err != nil {
		return err
	}
	return w.each(func(i int) error {
		rows, err := liveRows(files, int32(i))
		if err != nil {
			return err
		}
		return errors.Join(w.checkRows(rows, state.Ends[int32(i)]), w.checkOneRowPerKey(state, rows))
	})
}

// checkTrimmed checks that a complete tick left no row below its initial log start, except recently expired ones.
func (w *world) checkTrimmed(was *tierView, now uint64) error {
	state, files, _, err := w.tableFiles()
	if err != nil || state == nil || w.topic.Config.CompactsInRedis() {
		return err
	}
	rows, err := liveRows(files, w.ref.Partition)
	if err != nil {
		return err
	}
	c := &w.topic.Config
	if c.KeepsHistory {
		return w.checkHistoryTrimmed(was, rows, now)
	}
	for i := range rows {
		row := &rows[i]
		if row.Offset >= was.view.LogStart {
			break
		}
		overdue := time.Duration(int64(now)-int64(row.AppendMs)-c.RetentionMs) * time.Millisecond
		if !c.Delete || c.RetentionMs < 0 || overdue < 0 || overdue > time.Hour {
			return fmt.Errorf("the tick began at log start %d, and left\n  %v", was.view.LogStart, &row.Record)
		}
	}
	return nil
}

func (w *world) checkRows(rows []tableRow, end int64) error {
	at := 0
	for i := range rows {
		row := &rows[i]
		if i > 0 && row.Offset == rows[i-1].Offset {
			return fmt.Errorf("the table has offset %d twice", row.Offset)
		}
		if row.Offset >= end {
			return fmt.Errorf("the table ends at %d, and has\n  %v", end, &row.Record)
		}
		r := w.log.find(row.Offset)
		switch {
		case r == nil && row.Offset < w.log.Start: // the model no longer has it
			continue
		case r != nil && r.Hidden:
			return fmt.Errorf("a record that compaction removed is back in the table:\n  %v", &row.Record)
		case r == nil || r.Ghost && !r.Deleted:
			return fmt.Errorf("the table has a record that the log never had:\n  %v", &row.Record)
		case r.Deleted:
			return fmt.Errorf("a record that an engine deleted is back in the table:\n  %v", &row.Record)
		}
		if err := r.same(&row.Record); err != nil || row.AppendMs != r.AppendMs {
			return errors.Join(err, fmt.Errorf("the table differs from the log:\n  %v\nwant\n  %v", &row.Record, r))
		}
	}
	for i := range w.log.Records {
		r := &w.log.Records[i]
		if r.Ghost || r.Deleted || r.Hidden || r.Offset >= end {
			continue
		}
		for at < len(rows) && rows[at].Offset < r.Offset {
			at++
		}
		if at == len(rows) || rows[at].Offset != r.Offset {
			return fmt.Errorf("the table ends at %d and lacks\n  %v", end, r)
		}
	}
	return nil
}

// tableRow is a row of the table, and where it is.
type tableRow struct {
	Record
	file     string
	position int64
}

// liveRows reads a partition's rows in offset order and applies position deletes, independently of korvet's reader.
func liveRows(files *manifest.Files, partition int32) (rows []tableRow, err error) {
	gone := map[string]map[int64]bool{}
	for _, d := range files.Deletes {
		if d.Partition != partition {
			continue
		}
		err := eachRow(d.Location, []string{"file_path", "pos"}, func(_ int64, v [][]parquet.Value) error {
			of := string(v[0][0].ByteArray())
			for i := range files.Data[partition] {
				if f := &files.Data[partition][i]; f.Location == of && f.Sequence <= d.Sequence {
					if gone[of] == nil {
						gone[of] = map[int64]bool{}
					}
					gone[of][v[1][0].Int64()] = true
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	for _, f := range files.Data[partition] {
		count := int64(0)
		err := tablefiles.EachRecord(localPath(f.Location), rowColumns, func(position int64, v [][]parquet.Value) error {
			count++
			if v[0][0].Int32() != partition {
				return fmt.Errorf("%s has a row of partition %d", f.Location, v[0][0].Int32())
			}
			if !gone[f.Location][position] {
				rows = append(rows, tableRow{rowRecord(v), f.Location, position})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		if count != f.Rows {
			return nil, fmt.Errorf("%s has %d rows, its manifest says %d", f.Location, count, f.Rows)
		}
	}
	slices.SortStableFunc(rows, func(a, b tableRow) int { return int(min(max(a.Offset-b.Offset, -1), 1)) })
	return rows, nil
}

var rowColumns = []string{
	"partition", "offset", "timestamp", "append_time", "key", "value", "headers.list.element.key",
	"headers.list.element.value",
}

// rowRecord converts a row's columns to a record. The table's times are in microseconds.
func rowRecord(v [][]parquet.Value) Record {
	optional := func(v parquet.Value) []byte {
		if v.IsNull() {
			return nil
		}
		return append([]byte{}, v.ByteArray()...)
	}
	r := Record{
		Offset: v[1][0].Int64(), Timestamp: v[2][0].Int64() / 1000, AppendMs: uint64(v[3][0].Int64() / 1000),
		Key: optional(v[4][0]), Value: optional(v[5][0]),
	}
	for i := range v[6] {
		if !v[6][i].IsNull() {
			r.Headers = append(r.Headers, Header{string(v[6][i].ByteArray()), optional(v[7][i])})
		}
	}
	return r
}

// eachRow reads some columns of a Parquet file, row by row.
func eachRow(location string, columns []string, take func(position int64, v [][]parquet.Value) error) error {
	return tablefiles.EachRow(localPath(location), columns, take)
}

func localPath(location string) string { return strings.TrimPrefix(location, "file://") }
