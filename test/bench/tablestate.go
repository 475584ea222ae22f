package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/system"
)

// tableState describes the current snapshot of an Iceberg table. It is zero if there is no table.
type tableState struct {
	rows, bytes int64
	columns     []string
}

func loadTable(ctx context.Context, lake system.Lake) (tableState, error) {
	text, err := lake.TableMetadata(ctx)
	if err != nil || text == nil {
		return tableState{}, err
	}
	return parseTable(text)
}

func parseTable(text []byte) (state tableState, err error) {
	var metadata struct {
		Snapshot  int64 `json:"current-snapshot-id"`
		Snapshots []struct {
			ID      int64 `json:"snapshot-id"`
			Summary struct {
				Rows  int64 `json:"total-records,string"`
				Bytes int64 `json:"total-files-size,string"`
			}
		}
		Schemas []struct{ Fields []struct{ Name string } }
	}
	if err := json.Unmarshal(text, &metadata); err != nil {
		return state, fmt.Errorf("read table metadata: %w", err)
	}

	for _, snapshot := range metadata.Snapshots {
		if snapshot.ID == metadata.Snapshot {
			state.rows = snapshot.Summary.Rows
			state.bytes = snapshot.Summary.Bytes
		}
	}
	for _, schema := range metadata.Schemas {
		for _, field := range schema.Fields {
			state.columns = append(state.columns, field.Name)
		}
	}
	return state, nil
}

// check fails unless the table has exactly the given rows, and a column for each field of the events.
func (s tableState) check(rows int64) error {
	if s.rows != rows {
		return fmt.Errorf("the table has %d rows, but %d were sent", s.rows, rows)
	}
	for field := range strings.FieldsSeq(load.ClickFields) {
		if !slices.Contains(s.columns, field) {
			return fmt.Errorf("the table has no column %s", field)
		}
	}
	return nil
}

// awaitRows waits until the table has the given rows, and checks it.
func awaitRows(ctx context.Context, lake system.Lake, rows int64) (tableState, error) {
	deadline := time.Now().Add(tierTimeout)
	for {
		state, err := loadTable(ctx, lake)
		if err != nil {
			return state, err
		}
		if state.rows >= rows || time.Now().After(deadline) {
			return state, state.check(rows)
		}
		if err := wait(ctx, 100*time.Millisecond); err != nil {
			return state, err
		}
	}
}

// diskUsage returns the size of a file, or of all files in a folder. Files may be deleted meanwhile.
func diskUsage(path string) (bytes int64, err error) {
	err = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil && !info.IsDir() {
			allocated := info.Sys().(*syscall.Stat_t).Blocks * 512 // Kafka's indexes are sparse files
			bytes += min(info.Size(), allocated)
		}
		return err
	})
	return bytes, err
}
