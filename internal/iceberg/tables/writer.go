package tables

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/schema"
)

// fileWriter uploads the files that a later commit adds: rewritten data files, position deletes and hidden files. It
// deletes them again if that commit does not happen. It is safe for concurrent use.
type fileWriter struct {
	store    objstore.Store
	location string // of the table
	reader   *fileReader
	schemas  schema.Source // may be nil
}

// mergeGroups rewrites groups and returns the new files in their order. After an error it deletes them.
// If it yields, it shortens the groups to the files that it has read.
func (fw *fileWriter) mergeGroups(
	ctx context.Context, columns fileColumns, files *Files, groups []mergeGroup, r *MergeRules, threads int,
) ([]Added, error) {
	written := make([][]Added, len(groups))
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(threads)
	for i := range groups {
		release, err := r.admit(ctx, &groups[i])
		if err != nil {
			all.Go(func() error { return err })
			break
		}
		all.Go(func() (err error) {
			defer release()
			if i > 0 && r.yields() {
				groups[i].files = nil
				return nil
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			written[i], err = fw.mergeGroup(ctx, columns, files, &groups[i], r)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		fw.discard(ctx, slices.Concat(written...))
		return nil, err
	}
	return slices.Concat(written...), nil
}

// mergeGroup writes the rows of a group's files to new files. After an error it returns the files that may exist.
func (fw *fileWriter) mergeGroup(
	ctx context.Context, columns fileColumns, files *Files, g *mergeGroup, r *MergeRules,
) (written []Added, err error) {
	deleted, err := fw.reader.deletedRows(ctx, files, g)
	if err != nil {
		return nil, err
	}

	if r.joins && !r.dropsValues(g) {
		written, err = fw.joinGroup(ctx, g, deleted, r)
		if written != nil || err != nil {
			return written, err
		}
	}
	return fw.writeGroup(ctx, columns, g, deleted, r)
}

// writeGroup is mergeGroup for the rows that are not in deleted.
func (fw *fileWriter) writeGroup(
	ctx context.Context, columns fileColumns, g *mergeGroup, deleted rowSets, r *MergeRules,
) (written []Added, err error) {
	if !slices.ContainsFunc(g.files, func(f File) bool { return f.Rows == 0 || deleted[f.Location].Count() < f.Rows }) {
		return nil, nil
	}

	columns = columns.forFiles(g.files)
	if r.dropsValues(g) {
		columns.drop = r.drop
	}
	g.cells = columns.cells

	if g.clusterBy != nil {
		return fw.writeSpans(ctx, columns, g, deleted, r)
	}
	folder := fw.location
	if g.hidden {
		folder = HiddenFolder(folder)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := fw.reader.mergeRows(ctx, g, deleted)
	rows.from, rows.until = r.starts[g.partition], g.until
	rows.headEnd = g.headEnd
	// One file would be no progress.
	rows.yield = func() bool { return len(g.files)-len(rows.waiting) >= 2 && r.yields() }
	defer rows.stop()
	for {
		row, err := rows.peek()
		if err != nil || row == nil {
			if rows.yielded {
				g.files = g.files[:len(g.files)-len(rows.waiting)]
			}
			return written, err
		}
		written = append(written, Added{Partition: g.partition, Location: g.newLocation(folder, row.Offset)})
		if err := fw.mergeFile(ctx, columns, &written[len(written)-1], rows, r); err != nil {
			return written, cmp.Or(rows.err, err)
		}
	}
}

// newLocation names a file of the group's rows from an offset on.
func (g *mergeGroup) newLocation(folder string, first int64) string {
	return fmt.Sprintf("%s/data/partition=%d/%020d-%d-%s.parquet",
		folder, g.partition, first, g.files[len(g.files)-1].Last, strings.ToLower(rand.Text()[:13]))
}

// mergeFile writes the remaining rows to one file, and stops early at twice the target size.
func (fw *fileWriter) mergeFile(
	ctx context.Context, columns fileColumns, a *Added, rows *mergedRows, r *MergeRules,
) error {
	return fw.upload(ctx, a, r, func(dst *countingWriter) error {
		f := fw.newRowWriter(ctx, dst, columns, a, r.Options)
		err := rows.copyTo(f, func() bool { return dst.n >= 2*r.TargetBytes })
		if err == nil {
			a.Summary, err = f.Close()
		}
		return err
	})
}

// upload stores a data file while fill writes it and sets its summary. It sets the file's size and end.
func (fw *fileWriter) upload(ctx context.Context, a *Added, r *MergeRules, fill func(*countingWriter) error) error {
	read, write := io.Pipe()
	sized := &countingWriter{w: write}
	done := make(chan error, 1)
	go func() {
		err := fill(sized)
		done <- err
		_ = write.CloseWithError(err)
	}()
	var body io.Reader = read
	if r.Throttle != nil {
		body = r.Throttle(ctx, body)
	}
	err := fw.store.Put(ctx, a.Location, body)
	_ = read.CloseWithError(errors.New("the object store ended the upload"))
	writeErr := <-done
	a.Bytes = sized.n
	a.End = a.LastOffset + 1
	return cmp.Or(err, writeErr)
}

// countingWriter counts the bytes written through it.
type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// writeDeletes stores a position delete file for one data file.
func (fw *fileWriter) writeDeletes(
	ctx context.Context, s *State, f *File, location string, positions *datafile.Positions, o datafile.Options,
) (*Deletes, error) {
	partition := map[int]any{partitionFieldID: f.Partition}
	entry, err := fw.uploadDeletes(ctx, s.version.Metadata.PartitionSpec(), partition, f, location, positions, o)
	if err != nil {
		return nil, err
	}
	return new(newDeletes(f.Partition, unsequencedEntry(entry))), nil
}

// uploadDeletes is writeDeletes for a data file with any partition spec and values.
func (fw *fileWriter) uploadDeletes(
	ctx context.Context, spec iceberg.PartitionSpec, partition map[int]any, f *File, location string,
	positions *datafile.Positions, o datafile.Options,
) (iceberg.DataFile, error) {
	var body bytes.Buffer
	sizes, err := datafile.WriteDeletes(&body, f.Location, positions, o)
	if err != nil {
		return nil, err
	}
	b, err := iceberg.NewDataFileBuilder(spec, iceberg.EntryContentPosDeletes, location,
		iceberg.ParquetFile, partition, nil, nil, positions.Count(), int64(body.Len()))
	if err != nil {
		return nil, err
	}
	if err := fw.store.Put(ctx, location, &body); err != nil {
		return nil, err
	}
	bounds := map[int][]byte{datafile.DeletePathID: []byte(f.Location)} // only these reach a v2 manifest
	b.ColumnSizes(sizes)
	return b.ReferencedDataFile(f.Location).LowerBoundValues(bounds).UpperBoundValues(bounds).Build(), nil
}
