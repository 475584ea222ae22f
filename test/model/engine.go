package model

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
	"github.com/parquet-go/parquet-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record"
)

// engine simulates a query engine that has loaded the topic's table. It commits through the code behind korvet's REST
// catalog.
type engine struct {
	w        *world
	ours     *tables.Table
	location string
	objects  objstore.Store
	table    *table.Table
	shredder *typedcolumns.Shredder // of the table's typed columns
	names    datafile.Names
	files    []manifest.File // of the step's partition
	entries  map[string]iceberg.DataFile
	rows     []tableRow     // the partition's live rows
	recent   map[int64]bool // offsets that min.compaction.lag.ms keeps in hidden files
}

// LoadTable always fails. It is only needed after a conflict, and the program makes no concurrent commits.
func (e *engine) LoadTable(context.Context, table.Identifier) (*table.Table, error) {
	return nil, errors.New("the table was changed concurrently")
}

// CommitTable commits requirements and updates after a JSON round trip, as if they had arrived over HTTP.
func (e *engine) CommitTable(
	ctx context.Context, _ table.Identifier, reqs []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	var r table.Requirements
	var u table.Updates
	for _, part := range []struct{ from, to any }{{reqs, &r}, {updates, &u}} {
		raw, err := json.Marshal(part.from)
		if err == nil {
			err = json.Unmarshal(raw, part.to)
		}
		if err != nil {
			return nil, "", err
		}
	}
	s, err := enginecommit.Apply(ctx, e.ours, validate.NewTurns(64<<20), enginecommit.Request{Requirements: r, Updates: u})
	if err != nil {
		return nil, "", err
	}
	m, err := table.ParseMetadataBytes(s.Raw())
	return m, s.MetadataLocation(), err
}

// loadEngine loads the table. It returns nil if there is no table or the partition has no files in it.
func (w *world) loadEngine() (*engine, error) {
	ours, entry := w.table()
	state, files, _, err := w.tableFiles()
	if err != nil || state == nil || len(files.Data[w.ref.Partition]) == 0 {
		return nil, err
	}
	e := &engine{
		w: w, ours: ours, location: entry.Location, objects: w.openTier(slog.New(slog.DiscardHandler)).Store,
		files: files.Data[w.ref.Partition], entries: map[string]iceberg.DataFile{},
	}
	m, err := table.ParseMetadataBytes(state.Raw())
	if err != nil {
		return nil, err
	}
	e.shredder = typedcolumns.NewShredder(state.Columns(typedcolumns.Limits{}).Columns())
	e.names = state.Names()
	fs := func(ctx context.Context) (iceio.IO, error) { return fileio.New(ctx, e.objects), nil }
	e.table = table.New(table.Identifier{"korvet", entry.Name}, m, state.MetadataLocation(), fs, e)
	objects := fileio.New(w.ctx, e.objects)
	manifests, err := m.CurrentSnapshot().Manifests(objects)
	if err != nil {
		return nil, err
	}
	for _, listed := range manifests {
		for entry, err := range listed.Entries(objects, true) {
			if err != nil {
				return nil, err
			}
			e.entries[entry.DataFile().FilePath()] = entry.DataFile()
		}
	}
	hidden, err := ours.Hidden(w.ctx, state)
	if err != nil {
		return nil, err
	}
	if e.recent, err = liveOffsets(hidden.Recent, w.ref.Partition); err != nil {
		return nil, err
	}
	e.rows, err = liveRows(files, w.ref.Partition)
	return e, err
}

// rowsOf returns the rows of the given files, in offset order.
func (e *engine) rowsOf(files []manifest.File) (rows []tableRow) {
	for _, r := range e.rows {
		if slices.ContainsFunc(files, func(f manifest.File) bool { return f.Location == r.file }) {
			rows = append(rows, r)
		}
	}
	return rows
}

// engineCommits makes an engine delete rows, or rewrite files without changing their rows.
func (w *world) engineCommits() (Allowed, error) {
	e, err := w.loadEngine()
	if err != nil || e == nil {
		return Allowed{}, errors.Join(err, w.produceInstead(err))
	}
	at := w.rnd.IntN(len(e.files))
	some := e.files[at:min(len(e.files), at+1+w.rnd.IntN(3))]
	change := []func([]manifest.File) (string, []tableRow, func(*table.Transaction) error, error){e.deletePositions,
		e.rewriteFewer, e.deleteFiles, e.rewriteSame}[w.rnd.IntN(4)]
	what, gone, commit, err := change(some)
	if err != nil {
		return Allowed{}, err
	}
	if commit == nil {
		return w.produce()
	}
	w.trace("an engine %s, %d rows of %d files from offset %d are deleted", what, len(gone), len(some), some[0].First)
	tx := e.table.NewTransaction()
	if err = commit(tx); err == nil {
		_, err = tx.Commit(w.ctx)
	}
	if len(gone) > 0 && (errors.Is(err, validate.ErrUnseenRows) || errors.Is(err, validate.ErrOldRowReturns)) {
		w.trace("the catalog refuses: %v", err)
		return Allowed{}, w.checkTable()
	}
	if err != nil {
		return Allowed{}, fmt.Errorf("an engine %s: %w", what, err)
	}
	w.done.UpkeepDone("engine", 1)
	for _, b := range w.brokers { // as their catalog does, or else the age of the metadata
		b.remote.Expire(e.location)
	}
	for i := range gone {
		if r := w.log.find(gone[i].Offset); r != nil {
			r.Deleted, r.Protected = true, e.recent[r.Offset]
		}
	}
	w.forgetRemote()
	return Allowed{}, w.checkTable()
}

func (w *world) produceInstead(err error) error {
	if err == nil {
		_, err = w.produce()
	}
	return err
}

// deletePositions writes a file of position deletes.
func (e *engine) deletePositions(some []manifest.File) (string, []tableRow, func(*table.Transaction) error, error) {
	rows := e.rowsOf(some[:1])
	gone, _ := e.split(rows)
	if len(gone) == 0 {
		return "", nil, nil, nil
	}
	type position struct {
		Path     string `parquet:"file_path,id(2147483546)"`
		Position int64  `parquet:"pos,id(2147483545)"`
	}
	list := make([]position, len(gone))
	for i := range gone {
		list[i] = position{gone[i].file, gone[i].position}
	}
	slices.SortFunc(list, func(a, b position) int { return int(a.Position - b.Position) })
	d, err := e.put("deletes", iceberg.EntryContentPosDeletes, int64(len(list)), nil, func(w io.Writer) error {
		f := parquet.NewGenericWriter[position](w)
		if _, err := f.Write(list); err != nil {
			return err
		}
		return f.Close()
	})
	return "deletes by position", gone, func(tx *table.Transaction) error {
		return tx.NewRowDelta(nil).AddDeletes(d).Commit(e.w.ctx)
	}, err
}

// rewriteFewer rewrites files without some of their rows.
func (e *engine) rewriteFewer(some []manifest.File) (string, []tableRow, func(*table.Transaction) error, error) {
	gone, left := e.split(e.rowsOf(some))
	if len(gone) == 0 || len(left) == 0 {
		return "", nil, nil, nil
	}
	added, err := e.putRows(left)
	return "deletes by rewriting", gone, func(tx *table.Transaction) error {
		return tx.ReplaceDataFilesWithDataFiles(e.w.ctx, e.entriesOf(some), []iceberg.DataFile{added}, nil,
			table.WithoutAutoNameMapping())
	}, err
}

// deleteFiles takes whole files out of the table.
func (e *engine) deleteFiles(some []manifest.File) (string, []tableRow, func(*table.Transaction) error, error) {
	some = some[:1]
	return "deletes whole files", e.rowsOf(some), func(tx *table.Transaction) error {
		return tx.ReplaceFiles(e.w.ctx, e.entriesOf(some), nil, nil, nil, table.WithoutAutoNameMapping())
	}, nil
}

// rewriteSame rewrites the same rows into one file, or alternately into two.
func (e *engine) rewriteSame(some []manifest.File) (string, []tableRow, func(*table.Transaction) error, error) {
	rows := e.rowsOf(some)
	if len(rows) == 0 {
		return "", nil, nil, nil
	}
	lists := [][]tableRow{rows}
	if len(rows) > 1 && e.w.rnd.IntN(2) == 0 {
		lists = make([][]tableRow, 2)
		for i, r := range rows {
			lists[i%2] = append(lists[i%2], r)
		}
	}
	added := make([]iceberg.DataFile, len(lists))
	for i, list := range lists {
		var err error
		if added[i], err = e.putRows(list); err != nil {
			return "", nil, nil, err
		}
	}
	return "rewrites files", nil, func(tx *table.Transaction) error {
		rewrite := tx.NewRewrite(nil)
		for _, d := range e.entriesOf(some) {
			rewrite.DeleteFile(d)
		}
		for _, d := range added {
			rewrite.AddDataFile(d)
		}
		return rewrite.Commit(e.w.ctx)
	}, nil
}

// split picks the rows to delete: either scattered rows or a contiguous range.
func (e *engine) split(rows []tableRow) (gone, left []tableRow) {
	if len(rows) == 0 {
		return nil, nil
	}
	from, to, spread := e.w.rnd.IntN(len(rows)), e.w.rnd.IntN(len(rows)+1), e.w.rnd.IntN(2) == 0
	for i, r := range rows {
		if spread && e.w.rnd.IntN(3) == 0 || !spread && i >= min(from, to) && i < max(from, to) {
			gone = append(gone, r)
		} else {
			left = append(left, r)
		}
	}
	return gone, left
}

func (e *engine) entriesOf(files []manifest.File) (list []iceberg.DataFile) {
	for _, f := range files {
		list = append(list, e.entries[f.Location])
	}
	return list
}

// putRows writes a data file with all of the table's columns. Its manifest entry has either offset bounds or no bounds.
func (e *engine) putRows(rows []tableRow) (iceberg.DataFile, error) {
	bounds := map[int][2]int64{}
	if e.w.rnd.IntN(2) == 0 {
		bounds[datafile.OffsetID] = [2]int64{rows[0].Offset, rows[len(rows)-1].Offset}
	}
	return e.put("data", iceberg.EntryContentData, int64(len(rows)), bounds, func(w io.Writer) error {
		options := e.w.remote.upkeep.Merge.Options
		options.Typed = e.shredder.Typed()
		options.Names = e.names
		f := datafile.NewWriter(w, e.w.ref.Partition, options)
		for i := range rows {
			r := &rows[i]
			row := datafile.Row{
				Record: record.Record{
					Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value,
					Headers: encodeHeaders(r.Headers),
				},
				AppendMs: int64(r.AppendMs),
			}
			row.Cells, _ = e.shredder.Cells(r.Value)
			if err := f.Write(&row); err != nil {
				return err
			}
		}
		_, err := f.Close()
		return err
	})
}

// put writes a file below the table's location.
func (e *engine) put(
	name string, content iceberg.ManifestEntryContent, rows int64, bounds map[int][2]int64, write func(io.Writer) error,
) (iceberg.DataFile, error) {
	location := fmt.Sprintf("%s/data/engine-%s-%016x.parquet", e.location, name, e.w.rnd.Uint64())
	r, w := io.Pipe()
	go func() { _ = w.CloseWithError(write(w)) }()
	if err := e.objects.Put(e.w.ctx, location, r); err != nil {
		return nil, err
	}
	size, err := e.objects.Size(e.w.ctx, location)
	if err != nil {
		return nil, err
	}
	b, err := iceberg.NewDataFileBuilder(e.table.Metadata().PartitionSpec(), content, location, iceberg.ParquetFile,
		map[int]any{1000: e.w.ref.Partition}, nil, nil, rows, size)
	if err != nil {
		return nil, err
	}
	low, high := map[int][]byte{}, map[int][]byte{}
	for id, bound := range bounds {
		low[id], high[id] = binary.LittleEndian.AppendUint64(nil, uint64(bound[0])),
			binary.LittleEndian.AppendUint64(nil, uint64(bound[1]))
	}
	return b.LowerBoundValues(low).UpperBoundValues(high).Build(), nil
}
