package compact

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
)

// keyPass applies the keys of some of a partition's records to all its older rows.
type keyPass struct {
	table     *tables.Table
	state     *tables.State
	version   tables.Listing
	rules     *Rules
	partition int32

	// The records are either those of new files, or those of the table's files from an offset on.
	incoming []manifest.Added // after run, the files to commit
	columns  rewrite.Columns
	input    []manifest.File
	from     int64

	superseded scan.RowSets // of data files and tombstone files; includes records without a key
	deleting   scan.RowSets // the records that delete their keys

	tombstones, recent []manifest.Added // new hidden files
	replaced           []manifest.Added // incoming files that were rewritten
	uploaded           []manifest.Added // all that the pass may have written
	err                error
}

// memory estimates the bytes that the pass needs: its keys, and buffers for reading and for writing one file.
func (p *keyPass) memory() int64 {
	const bytesPerKey = 128
	var rows, bytes int64
	for _, f := range p.incoming {
		rows += f.Rows
		bytes += f.Bytes
	}
	for _, f := range p.input {
		rows += f.Rows
		bytes += f.Bytes
	}

	keys := min(p.rules.KeyBytes, rows*bytesPerKey+rewrite.Compression*bytes)
	return keys + rewrite.Memory(&p.rules.Options, bytes)
}

func (p *keyPass) run(ctx context.Context) (err error) {
	if len(p.incoming) > 0 {
		p.input, err = manifest.UncommittedFiles(p.incoming, p.state.Metadata())
		if err != nil {
			return err
		}
	}

	for _, step := range []func(context.Context) error{
		p.findSuperseded, p.copyRecent, p.copyTombstones, p.rewriteSparse,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// dataFiles returns the partition's data files, including the incoming ones.
func (p *keyPass) dataFiles() []manifest.File {
	if len(p.incoming) == 0 {
		return p.version.Files.Data[p.partition]
	}
	return slices.Concat(p.version.Files.Data[p.partition], p.input)
}

// dead returns the rows of a data file that queries must no longer see.
func (p *keyPass) dead(f *manifest.File) *datafile.Positions {
	return p.superseded[f.Location].With(p.deleting[f.Location])
}

// deletedBefore returns the rows of some data files that were deleted before the pass.
func (p *keyPass) deletedBefore(ctx context.Context, files []manifest.File) (deleted scan.RowSets, err error) {
	deleted = scan.RowSets{}
	for i := range files {
		f := &files[i]
		deleted[f.Location], err = p.table.Scanner.Deleted(ctx, p.rules.Index, f, p.version.Files.DeletesOf(f))
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}

// findSuperseded reads the records in offset order. Whenever their keys fill the memory, it searches the older rows.
func (p *keyPass) findSuperseded(ctx context.Context) error {
	p.superseded, p.deleting = scan.RowSets{}, scan.RowSets{}
	deleted, err := p.deletedBefore(ctx, p.input)
	if err != nil {
		return err
	}

	numbers := map[string]uint32{}
	for i := range p.input {
		numbers[p.input[i].Location] = uint32(i)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := p.table.Scanner.Rows(ctx, p.input, deleted, nil)
	defer rows.Stop()
	rows.From = p.from
	rows.KeepRepeats = true

	last := int64(-1)
	for {
		row, err := rows.Peek()
		if err != nil || row == nil {
			return err
		}

		keys := &keyindex.Set{}
		first := row.Offset
		for row != nil && (keys.Len() == 0 || keys.Bytes() < p.rules.KeyBytes) {
			if row.Offset > last {
				err = p.put(ctx, keys, numbers[rows.File().Location], row)
			} else {
				err = p.putRepeat(ctx, rows.File(), row)
			}
			if err != nil {
				return fmt.Errorf("offset %d: %w", row.Offset, err)
			}

			last = max(last, row.Offset)
			rows.Take()
			row, err = rows.Peek()
			if err != nil {
				return err
			}
		}

		if err := p.supersedeBelow(ctx, keys, first); err != nil {
			return err
		}
	}
}

// put makes a row of an input file the newest of its key.
func (p *keyPass) put(ctx context.Context, keys *keyindex.Set, file uint32, row *datafile.Row) error {
	if row.Key == nil { // from before the topic was compacted; Kafka drops these too
		return p.superseded.Add(&p.input[file], row.Position)
	}

	deletes, err := p.rules.DeletesKey(ctx, &row.Record)
	if err == nil && deletes {
		err = p.deleting.Add(&p.input[file], row.Position)
	}
	if err != nil {
		return err
	}

	if previous, replaced := keys.Put(row.Key, keyindex.Row{File: file, Position: uint32(row.Position)}); replaced {
		return p.superseded.Add(&p.input[previous.File], int64(previous.Position))
	}
	return nil
}

// putRepeat deletes the second row of a tombstone, which a repair can recover from two files. Other repeated rows stay
// until a merge drops them. A concurrent merge transfers deletes to its new file by offset, so a delete of the second row
// would there hit the only one.
func (p *keyPass) putRepeat(ctx context.Context, f *manifest.File, row *datafile.Row) error {
	deletes, err := p.rules.DeletesKey(ctx, &row.Record)
	if err != nil || !deletes {
		return err
	}
	return p.superseded.Add(f, row.Position)
}

// supersedeBelow finds the rows and tombstones below an offset that have one of the keys.
func (p *keyPass) supersedeBelow(ctx context.Context, keys *keyindex.Set, below int64) error {
	data := p.dataFiles()
	files := slices.Concat(data, p.version.Hidden.Tombstones.Data[p.partition])
	found := make([][]int64, len(files))

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(scan.SearchThreads)
	for i := range files {
		list := p.version.Files
		if i >= len(data) {
			list = p.version.Hidden.Tombstones
		}
		if f := &files[i]; f.First < below {
			group.Go(func() (err error) {
				found[i], err = p.search(ctx, f, list.DeletesOf(f), keys, below)
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}

	for i := range files {
		for _, position := range found[i] {
			if err := p.superseded.Add(&files[i], position); err != nil {
				return fmt.Errorf("%s: %w", files[i].Location, err)
			}
		}
	}
	return nil
}

// search returns the positions of a file's live rows below an offset that have one of the keys.
func (p *keyPass) search(
	ctx context.Context, f *manifest.File, deletes []*manifest.Deletes, keys *keyindex.Set, below int64,
) ([]int64, error) {
	ignored, err := p.table.Scanner.Deleted(ctx, p.rules.Index, f, deletes)
	if err != nil {
		return nil, err
	}

	ignored = ignored.With(p.superseded[f.Location])
	if ignored.Count() == f.Rows {
		return nil, nil
	}

	if f.Last >= below {
		later := datafile.NewPositions(f.Rows)
		add := func(position, _ int64) error { return later.Add(position) }
		if err := p.table.Scanner.EachOffset(ctx, f, below, f.Last+1, add); err != nil {
			return nil, err
		}
		ignored = ignored.With(later)
	}

	return p.table.Scanner.FindKeys(ctx, p.rules.Index, f, ignored, keys)
}

// copyRecent copies the records that min.compaction.lag.ms protects to hidden files, unless these have them already.
func (p *keyPass) copyRecent(ctx context.Context) error {
	since, lags := p.rules.RecentMs[p.partition]
	if !lags {
		return nil
	}

	from := int64(0)
	for _, f := range p.version.Hidden.Recent.Data[p.partition] {
		from = max(from, f.Last+1)
	}
	files := slices.DeleteFunc(slices.Clone(p.dataFiles()), func(f manifest.File) bool {
		return f.Last < from || f.MaxAppendMs < since
	})

	deleted, err := p.deletedBefore(ctx, files)
	if err == nil {
		p.recent, err = p.write(ctx, &rewrite.Group{Files: files, Hidden: true}, deleted, from)
	}
	return err
}

// copyTombstones copies the records that delete their keys to hidden files, unless they are superseded.
func (p *keyPass) copyTombstones(ctx context.Context) (err error) {
	g := &rewrite.Group{Hidden: true}
	others := scan.RowSets{}
	for _, f := range p.input {
		if tombstones := p.deleting[f.Location].Without(p.superseded[f.Location]); tombstones.Count() > 0 {
			g.Files = append(g.Files, f)
			others[f.Location] = tombstones.Complement()
		}
	}
	p.tombstones, err = p.write(ctx, g, others, 0)
	return err
}

// rewriteSparse replaces the incoming files that maintenance would rewrite at once. Snapshots would keep them for days.
func (p *keyPass) rewriteSparse(ctx context.Context) error {
	var files []manifest.Added
	for i, a := range p.incoming {
		dead := p.dead(&p.input[i])
		if !manifest.Sparse(dead.Count(), a.Rows) {
			files = append(files, a)
			continue
		}

		written, err := p.write(ctx, &rewrite.Group{Files: p.input[i : i+1]}, scan.RowSets{a.Location: dead}, 0)
		if err != nil {
			return err
		}
		if n := len(written); n > 0 {
			written[n-1].End = a.End
		}

		files = append(files, written...)
		p.replaced = append(p.replaced, a)
		delete(p.superseded, a.Location)
		delete(p.deleting, a.Location)
	}
	p.incoming = files
	return nil
}

// write copies the rows of a group from an offset on to new files, except the omitted ones.
func (p *keyPass) write(
	ctx context.Context, g *rewrite.Group, omitted scan.RowSets, from int64,
) ([]manifest.Added, error) {
	g.Partition = p.partition
	columns := p.columns
	if g.Hidden {
		columns = rewrite.Columns{}
	}

	w := &rewrite.Writer{
		Table: p.table, Columns: columns, Starts: map[int32]int64{p.partition: from},
		TargetBytes: p.rules.TargetBytes, Options: p.rules.Options, Throttle: p.rules.Throttle,
	}
	written, err := w.WriteRows(ctx, g, omitted)
	p.uploaded = append(p.uploaded, written...)
	return written, err
}

// addTo adds the result of the pass to edits. After an error it has added nothing.
func (p *keyPass) addTo(e *commit.Edits) error {
	var added [3][]manifest.File
	for i, list := range [][]manifest.Added{p.incoming, p.tombstones, p.recent} {
		var err error
		added[i], err = manifest.UncommittedFiles(list, p.state.Metadata())
		if err != nil {
			return err
		}
	}

	for i, part := range []*commit.Edit{&e.Data, &e.Tombstones, &e.Recent} {
		part.Added = append(part.Added, added[i]...)
		for _, f := range slices.Concat(part.Read.Data[p.partition], added[i]) {
			if dead := p.dead(&f); dead.Count() > 0 {
				part.Dead[f.Location] = dead
			}
		}
	}
	return nil
}
