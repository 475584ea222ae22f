package tables

import (
	"context"
	"fmt"
	"maps"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
)

// edits is a change to a table's data files and, if it is compacted, its hidden files, committed together.
type edits struct {
	data, tombstones, recent edit
	retained                 map[string]int64 // by tombstone file: when its retention began
	index                    keyindex.Table
	options                  datafile.Options
	commitDetails
}

// version is the data files and hidden files of one version of a table.
type version struct {
	files  *Files
	hidden *Hidden
}

func (fr *fileReader) readVersion(ctx context.Context, s *State) (version, error) {
	files, err := fr.listFiles(ctx, s)
	if err != nil {
		return version{}, err
	}
	hidden, err := fr.listHidden(ctx, s)
	return version{files, hidden}, err
}

// newEdits returns edits of a compacted table that change nothing yet.
func newEdits(v version, fence int64, o datafile.Options) *edits {
	return &edits{
		data:          edit{read: v.files, dead: rowSets{}},
		tombstones:    edit{read: v.hidden.Tombstones, dead: rowSets{}},
		recent:        edit{read: v.hidden.Recent},
		options:       o,
		commitDetails: commitDetails{fence: fence, compacted: true},
	}
}

// commitLatest commits edits on the newest state. prepare may refuse that state, or complete the edits for it. If the
// commit has certainly failed, the uploaded files are deleted.
func (c *committer) commitLatest(
	ctx context.Context, e *edits, uploaded []Added, prepare func(*State) error,
) (after *State, err error) {
	outcome := errAborted // of the last attempt
	err = c.withLatest(ctx, func(s *State) error {
		if err := s.checkFence(e.fence); err != nil {
			return err
		}
		if err := prepare(s); err != nil {
			return err
		}
		after, outcome = c.commitEdits(ctx, s, e)
		return outcome
	})
	c.writer.discardUnlessCommitted(ctx, uploaded, outcome)
	return after, err
}

// commitEdits commits edits on top of a state.
func (c *committer) commitEdits(ctx context.Context, s *State, e *edits) (after *State, err error) {
	current := version{hidden: &Hidden{}} // only compaction changes hidden files
	if e.compacted {
		current, err = c.reader.readVersion(ctx, s)
	} else {
		current.files, err = c.reader.listFiles(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	x := &editor{
		reader: c.reader, writer: c.writer, state: s, compacted: e.compacted, index: e.index, options: e.options,
	}
	next, err := x.applyAll(ctx, e, current)
	if err != nil {
		c.writer.discard(ctx, x.written)
		return nil, err
	}
	after, err = c.commitVersion(ctx, s, current, next, e.commitDetails)
	c.writer.discardUnlessCommitted(ctx, x.written, err)
	return after, err
}

// applyAll returns the version after edits. It shares the parts that do not change with the current one.
func (x *editor) applyAll(ctx context.Context, e *edits, current version) (next version, err error) {
	location := x.writer.location
	next.files, err = x.apply(ctx, &e.data, current.files, location)
	if err != nil {
		return next, err
	}
	h := &Hidden{}
	h.Tombstones, err = x.apply(ctx, &e.tombstones, current.hidden.Tombstones, HiddenFolder(location))
	if err != nil {
		return next, err
	}
	h.Recent, err = x.apply(ctx, &e.recent, current.hidden.Recent, HiddenFolder(location))
	if err != nil {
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
func (c *committer) commitVersion(
	ctx context.Context, s *State, current, next version, d commitDetails,
) (*State, error) {
	if *next.hidden != *current.hidden {
		location, err := c.writer.writeHidden(ctx, next.hidden)
		if err != nil {
			return nil, fmt.Errorf("write list of hidden files: %w", err)
		}
		properties := iceberg.Properties{}
		maps.Copy(properties, d.properties)
		properties[hiddenProperty] = location
		d.properties = properties
	}
	if next.files == current.files {
		return c.commitWithoutFiles(ctx, s, &d)
	}
	return c.commitFiles(ctx, s, difference(current.files, next.files), &d)
}
