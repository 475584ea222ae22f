package tables

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/jsoncolumns"
)

// latestTries limits the attempts of WithLatest when other processes commit first.
const latestTries = 3

// errObsolete marks a conflict that another try cannot resolve.
var errObsolete = fmt.Errorf("%w: the files or columns have changed", chain.ErrConflict)

// WithLatest calls commit with the newest state while this process's appends wait. Without that, maintenance would lose
// every race against a copier that commits several times a second. commit must write metadata only, and must not call
// Append.
func (t *Table) WithLatest(ctx context.Context, commit func(*State) error) error {
	t.committing.Lock()
	defer t.committing.Unlock()
	for try := 1; ; try++ {
		s, err := t.State(ctx)
		if err == nil {
			err = commit(s)
		}
		if try == latestTries || !errors.Is(err, chain.ErrConflict) || errors.Is(err, errObsolete) {
			return err
		}
	}
}

// rewrite is a change of data files or typed columns that leaves the log's records as they are.
type rewrite struct {
	read    *Files // the table's files when the sources were read
	sources []File
	written []Added
	columns []jsoncolumns.Column // nil keeps the schema
	promote bool                 // columns take over the names of others, while all files stay
	trims   bool                 // rows below the log start were left out
	blocks  func(*File) bool     // optional: reports a remaining file that makes the change obsolete
}

// commitRewrite commits on the newest state, provided that the sources are still in the table with the same rows
// deleted.
func (t *Table) commitRewrite(ctx context.Context, fence int64, r *rewrite) (after *State, err error) {
	outcome := errAborted // of the last attempt
	err = t.WithLatest(ctx, func(s *State) error {
		if err := s.checkFence(fence); err != nil {
			return err
		}
		files, err := t.Files(ctx, s)
		if err != nil {
			return err
		}
		if s.Compacted() && len(r.sources) > 0 {
			after, outcome = t.rewriteCompacted(ctx, s, fence, files, r)
			return outcome
		}
		change, err := r.rebase(s, files)
		if err != nil {
			return err
		}
		change.fence = fence
		if r.promote {
			after, outcome = t.promote(ctx, s, fence, r.columns)
		} else {
			after, outcome = t.replace(ctx, s, change)
		}
		return outcome
	})
	t.discardUnlessCommitted(ctx, r.written, outcome)
	return after, err
}

func (r *rewrite) rebase(s *State, files *Files) (*replacement, error) {
	read := map[string]bool{}
	for _, f := range r.sources {
		read[f.Location] = true
	}
	for _, d := range r.read.Deletes {
		read[d.Location] = true
	}
	removed, left := files.split(func(f *File) bool { return read[f.Location] })
	if len(removed) != len(r.sources) || !s.owns(r.columns) || r.blocks != nil && anyFile(left, r.blocks) {
		return nil, errObsolete
	}
	for _, d := range files.Deletes {
		if !read[d.Location] && slices.ContainsFunc(removed, func(f File) bool { return d.Concerns(&f) }) {
			return nil, errObsolete
		}
	}
	change := &replacement{operation: table.OpReplace, remove: entriesOf(removed), columns: r.columns}
	if r.trims {
		change.operation = table.OpOverwrite // a replace promises the same rows
	}
	if len(removed) > 0 {
		change.deletes = files.unusedDeletes(left)
	}
	for i := range r.written {
		d, err := newDataFile(&r.written[i], s.version.Metadata)
		if err != nil {
			return nil, err
		}
		change.add = append(change.add, d)
	}
	return change, nil
}

func anyFile(data map[int32][]File, match func(*File) bool) bool {
	for _, list := range data {
		for i := range list {
			if match(&list[i]) {
				return true
			}
		}
	}
	return false
}
