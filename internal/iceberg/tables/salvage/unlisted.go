package salvage

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/record/offsetset"
)

// If the metadata folder was copied before the data folder, records lie in files that no readable version lists.

// footerThreads is how many footers of unlisted files are read at a time.
const footerThreads = 16

// takeUnlisted looks for some offsets in the partition's data folder, and in its copies of recent records.
func (p *Partition) takeUnlisted(ctx context.Context, x *Salvager, wanted offsetset.Set) error {
	wanted = wanted.Without(wanted.Without(p.data.open))
	if len(wanted) == 0 || p.wasTruncated() {
		return nil
	}
	files, err := x.unlistedFiles(ctx, p.Partition)
	if err != nil {
		return err
	}
	files = slices.Concat(files, p.recent)

	// A later rewrite of a compacted table omits superseded rows, although the records that superseded them may be
	// lost.
	gaps := func(f manifest.File) int64 { return f.Last - f.First + 1 - f.Rows }
	if p.log.Compacted {
		slices.SortStableFunc(files, func(a, b manifest.File) int { return cmp.Compare(gaps(a), gaps(b)) })
	}

	for _, f := range files {
		found := wanted.Within(f.First, f.Last+1)
		if len(found) == 0 || p.mayLackValues(&f) {
			continue
		}
		for _, r := range found {
			p.data.pieces = append(p.data.pieces, piece{
				Range: r, files: []manifest.File{f}, of: &manifest.Files{}, rewrite: true,
			})
		}
		wanted = wanted.Without(found)
		p.data.open = p.data.open.Without(found)
		p.dirtyFrom = min(p.dirtyFrom, found[0].From)

		if gaps(f) == 0 {
			p.tombstones.open = p.tombstones.open.Without(found)
		} else if p.log.Compacted { // The gaps were such rows or tombstones, so the range still counts as lost.
			p.tombstones.open = p.tombstones.open.With(found...)
		}
		wasInTable := found[0].From < p.tableEnd()
		p.Undeletes = p.Undeletes || (wasInTable && p.newest.MayHaveChangedSince(0))
	}
	return nil
}

// mayLackValues reports whether an unlisted file may be a rewrite of history, whose values only the lost columns had.
// The name of a rewrite has two offsets, and that of a copy one.
func (p *Partition) mayLackValues(f *manifest.File) bool {
	isRewrite := strings.Count(path.Base(f.Location), "-") > 1
	keepsHistory := p.log.TableStart < p.log.Start
	return isRewrite && keepsHistory && f.First < p.log.Start
}

// wasTruncated reports whether the partition's end is known to have fallen once. Its folder may then have files
// with other records at the log's offsets.
func (p *Partition) wasTruncated() bool {
	if p.newest == nil {
		return false
	}

	reached := int64(0)
	for _, s := range p.newest.Snapshots() {
		var first, end int64
		_, err := fmt.Sscanf(s.Summary[tables.RangeProperty+strconv.Itoa(int(p.Partition))], "%d-%d", &first, &end)
		if err != nil { // it copied nothing of this partition
			continue
		}
		if first < reached {
			return true
		}
		reached = end
	}

	end := p.newest.Ends[p.Partition]
	diverged := epoch.Fork(p.epochs, p.wanted, p.newest.Epochs[p.Partition], end) < end
	return diverged || reached > end
}

// unlistedFiles describes korvet's intact data files in a partition's folder from their footers, by first offset and
// the widest first. It leaves out runs, which have only some rows of their range.
func (x *Salvager) unlistedFiles(ctx context.Context, partition int32) ([]manifest.File, error) {
	if files, known := x.unlisted[partition]; known {
		return files, nil
	}

	var files []manifest.File
	folder := fmt.Sprintf("%s/data/partition=%d/", x.table.Chain.Location, partition)
	err := x.table.Chain.Store.List(ctx, folder, func(o objstore.Object) error {
		f := manifest.File{Location: o.Location, Partition: partition, Bytes: o.Size}
		isDeletes := (&manifest.Deletes{Location: o.Location}).Own()
		if f.Own() && !f.IsRun() && !isDeletes && path.Ext(o.Location) == ".parquet" {
			files = append(files, f)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(footerThreads)
	for i := range files {
		reads.Go(func() error { return x.readFooter(ctx, &files[i]) })
	}
	if err := reads.Wait(); err != nil {
		return nil, err
	}

	files = slices.DeleteFunc(files, func(f manifest.File) bool { return f.Rows == 0 })
	slices.SortFunc(files, func(a, b manifest.File) int {
		return cmp.Or(manifest.ByFirstOffset(a, b), cmp.Compare(b.Last, a.Last), cmp.Compare(a.Rows, b.Rows))
	})
	x.unlisted[partition] = files
	return files, nil
}

// readFooter sets a file's offsets and rows. A damaged file gets no rows.
func (x *Salvager) readFooter(ctx context.Context, f *manifest.File) error {
	d, err := datafile.Open(ctx, x.table.Scanner.Source(f.Location), f.Bytes)
	if manifest.IsDamage(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", f.Location, err)
	}

	if first, last, ok := d.Offsets(); ok {
		f.First, f.Last = first, last
		f.Rows = d.Rows()
	}
	return nil
}
