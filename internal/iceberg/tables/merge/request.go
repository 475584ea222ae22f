package merge

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// rewriteUntilProperty is the sequence number up to which an operator wants all data files written again. New files get
// a higher one, so the manifests show the progress, and any worker continues whatever happens to Redis.
const rewriteUntilProperty = "korvet.rewrite-until"

// RewriteUntil returns the sequence number of the latest request for a rewrite, or 0 if there is none.
func RewriteUntil(s *tables.State) int64 {
	return s.Metadata().Properties().GetInt64(rewriteUntilProperty, 0)
}

// Unrewritten counts the data files that a requested rewrite has yet to replace.
type Unrewritten struct {
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
}

// UnrewrittenOf returns what is left of the rewrite of a state with these files.
func UnrewrittenOf(files *manifest.Files, s *tables.State) (left Unrewritten) {
	until := RewriteUntil(s)
	for file := range files.All() {
		if file.Sequence <= until {
			left.Files++
			left.Bytes += file.Bytes
		}
	}
	return left
}

// Rewriter asks the storage worker to write all of a table's data files again. Any process may use it.
type Rewriter struct {
	Table *tables.Table
	Topic string // for RewriteStatus
}

// RewriteStatus is what korvet tables rewrite learns of a table.
type RewriteStatus struct {
	Topic string `json:"topic"`
	// Requested is false if no rewrite was ever requested, or the last one was cancelled.
	Requested bool `json:"requested"`
	Unrewritten
}

// conflictPause is the wait after another commit has come first.
const conflictPause = 100 * time.Millisecond

// Change is Request or Cancel, repeated until no other commit comes first.
func (x Rewriter) Change(ctx context.Context, cancel bool) (RewriteStatus, error) {
	change := x.Request
	if cancel {
		change = x.Cancel
	}

	left, err := change(ctx)
	for errors.Is(err, chain.ErrConflict) && wait.Sleep(ctx, conflictPause) {
		left, err = change(ctx)
	}
	return RewriteStatus{Topic: x.Topic, Requested: !cancel, Unrewritten: left}, err
}

// Status returns what is left to do.
func (x Rewriter) Status(ctx context.Context) (RewriteStatus, error) {
	s, err := x.Table.State(ctx)
	if err != nil {
		return RewriteStatus{}, err
	}
	files, err := x.Table.Files(ctx, s)
	if err != nil {
		return RewriteStatus{}, err
	}
	return RewriteStatus{Topic: x.Topic, Requested: RewriteUntil(s) != 0, Unrewritten: UnrewrittenOf(files, s)}, nil
}

// Request begins a rewrite of the current files, unless one is running. It returns what there is to do.
func (x Rewriter) Request(ctx context.Context) (Unrewritten, error) {
	return x.change(ctx, func(s *tables.State, left Unrewritten) int64 {
		if left.Files > 0 {
			return RewriteUntil(s)
		}
		return s.Metadata().LastSequenceNumber()
	})
}

// Cancel ends a running rewrite after the worker's current step. It returns what was left to do.
func (x Rewriter) Cancel(ctx context.Context) (undone Unrewritten, err error) {
	_, err = x.change(ctx, func(s *tables.State, left Unrewritten) int64 {
		undone = left
		if left.Files == 0 {
			return RewriteUntil(s)
		}
		return 0
	})
	return undone, err
}

// change stores the sequence number that until returns, and returns what is then left to do.
func (x Rewriter) change(
	ctx context.Context, until func(*tables.State, Unrewritten) int64,
) (left Unrewritten, err error) {
	err = x.Table.WithLatest(ctx, func(s *tables.State) error {
		files, err := x.Table.Files(ctx, s)
		if err != nil {
			return err
		}

		wanted := until(s, UnrewrittenOf(files, s))
		if wanted != RewriteUntil(s) {
			request := map[string]string{rewriteUntilProperty: strconv.FormatInt(wanted, 10)}
			s, err = x.Table.SetProperties(ctx, s, request)
			if err != nil {
				return err
			}
		}
		left = UnrewrittenOf(files, s)
		return nil
	})
	if err != nil {
		return left, fmt.Errorf("store the request: %w", err)
	}
	return left, nil
}
