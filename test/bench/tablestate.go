package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/test/bench/system"
)

// tableState describes the current snapshot of an Iceberg table. It is zero if there is no table.
type tableState struct {
	rows, bytes int64
	columns     map[string]string // the types by name; a nested one is struct, list or map
}

// columnType is the name of a primitive Iceberg type, or the kind of a nested one.
type columnType string

func (c *columnType) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(c))
	}

	var nested struct{ Type string }
	err := json.Unmarshal(text, &nested)
	*c = columnType(nested.Type)
	return err
}

func loadTable(ctx context.Context, lake system.Lake, kind eventKind) (tableState, error) {
	text, err := lake.TableMetadata(ctx, kind.topic())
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
		Schemas []struct {
			Fields []struct {
				Name string
				Type columnType
			}
		}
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

	state.columns = map[string]string{}
	for _, schema := range metadata.Schemas {
		for _, field := range schema.Fields {
			state.columns[field.Name] = string(field.Type)
		}
	}
	return state, nil
}

// check fails unless the table has exactly the given rows, and a column for each field of the events. If isTyped is set,
// times and nested values must have their types too.
func (s tableState) check(kind eventKind, rows int64, isTyped bool) error {
	if s.rows != rows {
		return fmt.Errorf("the table has %d rows, but %d were sent", s.rows, rows)
	}

	for column := range strings.FieldsSeq(kind.columns) {
		name, wanted, _ := strings.Cut(column, ":")
		switch got := s.columns[name]; {
		case got == "":
			return fmt.Errorf("the table has no column %s", name)
		case isTyped && got != wanted:
			return fmt.Errorf("the column %s has the type %s, and not %s", name, got, wanted)
		}
	}
	return nil
}

// awaitRows waits until the table has the given rows, and checks it.
func awaitRows(ctx context.Context, lake system.Lake, kind eventKind, rows int64) (tableState, error) {
	deadline := time.Now().Add(tierTimeout)
	for {
		state, err := loadTable(ctx, lake, kind)
		if err != nil {
			return state, err
		}
		if state.rows >= rows || time.Now().After(deadline) {
			return state, state.check(kind, rows, lake.TypesValues())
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
