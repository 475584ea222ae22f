package datafile

import (
	"context"
	"fmt"
)

// Field IDs of a position delete file (Iceberg spec, "Position Delete Files").
const (
	DeletePathID     = 2147483546
	DeletePositionID = 2147483545
)

var deleteColumns = []columnSpec{{id: DeletePathID, kind: kindBytes}, {id: DeletePositionID, kind: kindInt64}}

// ReadDeletes reads a position delete file, one window at a time. For each run of rows that name the same data file, it
// calls of for the set to add the positions to; a nil set skips them. The name is as the engine wrote it, and one
// object may have several spellings.
func ReadDeletes(ctx context.Context, src Source, size int64, of func(file string) *Positions) error {
	f, err := openFile(ctx, src, size, deleteColumns)
	if err != nil {
		return fmt.Errorf("open position deletes: %w", err)
	}
	d := deleteReader{of: of}
	for _, g := range f.groups {
		if err := g.findPages(ctx, src); err != nil {
			return fmt.Errorf("read position deletes: %w", err)
		}
		for from := int64(0); from < g.rows; {
			to := g.stretch(from, scanBytes)
			if err := d.read(ctx, src, g, from, to); err != nil {
				return fmt.Errorf("read position deletes: %w", err)
			}
			from = to
		}
	}
	return nil
}

// deleteReader adds the positions of a delete file to their data files' sets.
type deleteReader struct {
	of             func(file string) *Positions
	name           string
	begun          bool
	to             *Positions
	path, position column
}

func (d *deleteReader) read(ctx context.Context, src Source, g *group, from, to int64) error {
	parts, err := fetch(ctx, src, g.ranges(from, to), 0)
	if err != nil {
		return err
	}
	if err := d.path.begin(g.chunks[0], parts, from, to); err != nil {
		return fmt.Errorf("file paths: %w", err)
	}
	if err := d.position.begin(g.chunks[1], parts, from, to); err != nil {
		return fmt.Errorf("positions: %w", err)
	}
	for range to - from {
		if err := d.path.ready(); err != nil {
			return fmt.Errorf("file paths: %w", err)
		}
		if err := d.position.ready(); err != nil {
			return fmt.Errorf("positions: %w", err)
		}
		if name := d.path.bytes(); !d.begun || string(name) != d.name {
			d.name, d.begun = string(name), true
			d.to = d.of(d.name)
		}
		position := d.position.int() // this advances the column, so it is read for every row
		if d.to != nil {
			if err := d.to.Add(position); err != nil {
				return fmt.Errorf("deletes for %s: %w", d.name, err)
			}
		}
	}
	return nil
}
