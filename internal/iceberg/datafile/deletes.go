package datafile

import (
	"context"
	"fmt"
	"slices"
)

// Field IDs of a position delete file (Iceberg spec, "Position Delete Files").
const (
	DeletePathID     = 2147483546
	DeletePositionID = 2147483545
)

// PathBoundIDs returns the field ids under which a manifest may hold the bounds of a delete file's paths. DuckDB uses
// that of the metadata column _file. Both ids are reserved, so neither is a user's column.
func PathBoundIDs() []int {
	const fileColumnID = 2147483646
	return []int{DeletePathID, fileColumnID}
}

var deleteColumns = []columnSpec{{id: DeletePathID, kind: kindBytes}, {id: DeletePositionID, kind: kindInt64}}

// ReadDeletes reads a position delete file, one window at a time. For each run of rows that name the same data file, it
// calls of for the set to add the positions to; a nil set skips them. The name is as the engine wrote it, and one
// object may have several spellings.
func ReadDeletes(ctx context.Context, src Source, size int64, of func(file string) *Positions) error {
	var to *Positions
	var name string
	begin := func(file string) error {
		name = file
		to = of(file)
		return nil
	}
	add := func(position int64) error {
		if to == nil {
			return nil
		}
		if err := to.Add(position); err != nil {
			return fmt.Errorf("deletes for %s: %w", name, err)
		}
		return nil
	}
	return (&deleteReader{onFile: begin, onPosition: add}).readAll(ctx, src, size)
}

// IsDeletes reports whether a Parquet file has the columns of position deletes.
func IsDeletes(ctx context.Context, src Source, size int64) (bool, error) {
	_, meta, err := readTail(ctx, src, size)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(meta.schema, func(e element) bool { return e.id == DeletePathID }), nil
}

// deleteReader reads the rows of a delete file in order.
type deleteReader struct {
	onFile     func(file string) error // called before each run of rows that name the same data file
	onPosition func(position int64) error

	name           string
	begun          bool
	path, position column
}

func (d *deleteReader) readAll(ctx context.Context, src Source, size int64) error {
	f, err := openFile(ctx, src, size, deleteColumns)
	if err != nil {
		return fmt.Errorf("open position deletes: %w", err)
	}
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
			if err := d.onFile(d.name); err != nil {
				return err
			}
		}
		if err := d.onPosition(d.position.int()); err != nil {
			return err
		}
	}
	return nil
}
