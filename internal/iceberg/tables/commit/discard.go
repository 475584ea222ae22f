package commit

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

// errAborted marks a commit that was given up before it was sent.
var errAborted = errors.New("aborted")

// DiscardUnlessCommitted deletes the files that were uploaded for a commit, if its outcome proves that it changed
// nothing. After any other error the table may refer to them. If it does not, cleanup.Sweep deletes them.
func DiscardUnlessCommitted(ctx context.Context, t *tables.Table, files []manifest.Added, outcome error) {
	lost := errors.Is(outcome, chain.ErrConflict) || errors.Is(outcome, chain.ErrStale)
	unsent := errors.Is(outcome, errAborted) || errors.Is(outcome, tables.ErrColumns) || errors.Is(outcome, chain.ErrGap)
	if lost || unsent {
		Discard(ctx, t, files)
	}
}

// discardTimeout keeps a store that hangs from delaying a shutdown.
const discardTimeout = 3 * time.Second

// Discard deletes files that no commit has named, on a best-effort basis. cleanup.Sweep deletes any that remain.
func Discard(ctx context.Context, t *tables.Table, files []manifest.Added) {
	for _, f := range files {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
		err := t.Chain.Store.Delete(ctx, []string{f.Location})
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			return
		}
	}
}
