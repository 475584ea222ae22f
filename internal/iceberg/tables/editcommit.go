package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/jsoncolumns"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
)

// edits is a change to a compacted table's data files and hidden files, committed together.
type edits struct {
	data, tombstones, recent edit
	retained                 map[string]int64 // by tombstone file: when its retention began
	index                    keyindex.Table
	options                  datafile.Options
	commitDetails
}

// commitDetails is what a commit changes apart from files.
type commitDetails struct {
	fence      int64
	operation  table.Operation    // empty: an append, or an overwrite if rows are deleted
	properties iceberg.Properties // table properties to set; may be nil
	summary    iceberg.Properties // may be nil
	columns    []jsoncolumns.Column
	check      func(context.Context) error // optional: runs just before the commit, and an error aborts it
}

// version is the data files and hidden files of one version of a table.
type version struct {
	files  *Files
	hidden *Hidden
}

func (t *Table) readVersion(ctx context.Context, s *State) (v version, err error) {
	if v.files, err = t.Files(ctx, s); err == nil {
		v.hidden, err = t.Hidden(ctx, s)
	}
	return v, err
}

// newEdits returns edits of a version that change nothing yet.
func newEdits(v version, fence int64, o datafile.Options) *edits {
	return &edits{
		data: edit{read: v.files, dead: rowSets{}}, tombstones: edit{read: v.hidden.Tombstones, dead: rowSets{}},
		recent: edit{read: v.hidden.Recent}, options: o, commitDetails: commitDetails{fence: fence},
	}
}

// commitLatest commits edits on the newest state. prepare may refuse that state, or complete the edits for it. If the
// commit has certainly failed, the uploaded files are deleted.
func (t *Table) commitLatest(
	ctx context.Context, e *edits, uploaded []Added, prepare func(*State) error,
) (after *State, err error) {
	outcome := errAborted // of the last attempt
	err = t.WithLatest(ctx, func(s *State) error {
		if err := s.checkFence(e.fence); err != nil {
			return err
		}
		if err := prepare(s); err != nil {
			return err
		}
		after, outcome = t.commitEdits(ctx, s, e)
		return outcome
	})
	t.discardUnlessCommitted(ctx, uploaded, outcome)
	return after, err
}

// commitEdits commits edits on top of a state.
func (t *Table) commitEdits(ctx context.Context, s *State, e *edits) (after *State, err error) {
	current, err := t.readVersion(ctx, s)
	if err != nil {
		return nil, err
	}
	x := &editor{table: t, state: s, index: e.index, options: e.options}
	next, err := x.applyAll(ctx, e, current)
	if err != nil {
		t.discard(ctx, x.written)
		return nil, err
	}
	after, err = t.commitVersion(ctx, s, current, next, &e.commitDetails)
	t.discardUnlessCommitted(ctx, x.written, err)
	return after, err
}

// applyAll returns the version after edits. It shares the parts that do not change with the current one.
func (x *editor) applyAll(ctx context.Context, e *edits, current version) (next version, err error) {
	location, h := x.table.chain.Location, &Hidden{}
	if next.files, err = x.apply(ctx, &e.data, current.files, location); err != nil {
		return next, err
	}
	if h.Tombstones, err = x.apply(ctx, &e.tombstones, current.hidden.Tombstones, HiddenFolder(location)); err != nil {
		return next, err
	}
	if h.Recent, err = x.apply(ctx, &e.recent, current.hidden.Recent, HiddenFolder(location)); err != nil {
		return next, err
	}
	if len(e.retained) > 0 {
		_, data := h.Tombstones.split(func(*File) bool { return false }) // a copy
		h.Tombstones = &Files{Data: data, Deletes: h.Tombstones.Deletes}
		for f := range h.Tombstones.all() {
			f.retainedMs = max(f.retainedMs, e.retained[f.Location])
		}
	}
	next.hidden = h
	return next, nil
}

// commitVersion replaces a state's files, which are current, with those of next.
func (t *Table) commitVersion(ctx context.Context, s *State, current, next version, c *commitDetails) (*State, error) {
	number := strconv.FormatInt(c.fence, 10)
	properties, summary := iceberg.Properties{fenceProperty: number}, iceberg.Properties{fenceProperty: number}
	maps.Copy(properties, c.properties)
	maps.Copy(summary, c.summary)
	if *next.hidden != *current.hidden {
		location, err := t.writeHidden(ctx, next.hidden)
		if err != nil {
			return nil, fmt.Errorf("write list of hidden files: %w", err)
		}
		properties[hiddenProperty] = location
	}
	var snapshot *table.Snapshot
	var updates []table.Update
	if next.files != current.files {
		m, schemaUpdates, err := s.withColumns(c.columns)
		if err != nil {
			return nil, err
		}
		updates = append(schemaUpdates, table.NewSetPropertiesUpdate(properties))
		header := table.Summary{Operation: c.operation, Properties: summary}
		if snapshot, err = t.writeSnapshot(ctx, m, header, current.files, next.files); err != nil {
			return nil, fmt.Errorf("write manifests: %w", err)
		}
	}
	if c.check != nil {
		if err := c.check(ctx); err != nil {
			return nil, fmt.Errorf("%w: %w", errAborted, err)
		}
	}
	if snapshot == nil {
		return t.appendWithoutRows(ctx, s, properties, summary)
	}
	return t.commitSnapshot(ctx, s, snapshot, updates...)
}

// rewriteCompacted is the commit of a rewrite in a compacted table.
func (t *Table) rewriteCompacted(ctx context.Context, s *State, fence int64, files *Files, r *rewrite) (*State, error) {
	sources := map[string]bool{}
	for _, f := range r.sources {
		sources[f.Location] = true
	}
	_, left := files.split(func(f *File) bool { return sources[f.Location] })
	if !s.owns(r.columns) || r.blocks != nil && anyFile(left, r.blocks) {
		return nil, errObsolete
	}
	added, err := uncommittedFiles(r.written, s.version.Metadata)
	if err != nil {
		return nil, err
	}
	e := &edits{
		data:          edit{read: r.read, removed: r.sources, added: added},
		commitDetails: commitDetails{fence: fence, operation: table.OpReplace, columns: r.columns},
	}
	e.properties = compactDeletes(s, r.written)
	if r.trims {
		e.operation = table.OpOverwrite // a replace promises the same rows
	}
	return t.commitEdits(ctx, s, e)
}

// trimCompacted is DeleteBefore for a compacted table, whose copies delete rows of the same files meanwhile.
func (t *Table) trimCompacted(
	ctx context.Context, files *Files, fence int64, starts map[int32]int64, of []File, o datafile.Options,
) (*State, error) {
	e := &edits{data: edit{read: files, dead: rowSets{}}, options: o, commitDetails: commitDetails{fence: fence}}
	present, wanted := files.locations(), map[int32]int64{}
	var skipped error
	for _, f := range of {
		if !present[f.Location] {
			return nil, errObsolete
		}
		wanted[f.Partition] = starts[f.Partition]
		add := func(position, _ int64) error { return e.data.dead.add(&f, position) }
		skipped = errors.Join(skipped, t.eachOffset(ctx, &f, f.First, starts[f.Partition], add))
	}
	s, err := t.commitLatest(ctx, e, nil, func(s *State) error {
		e.operation, e.properties = table.OpDelete, s.raised(startProperty, s.Starts, wanted)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("delete rows below the log start: %w", err)
	}
	return s, skipped
}
