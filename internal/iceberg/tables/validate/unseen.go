package validate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/apache/iceberg-go/table"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
)

// Spark builds an INSERT OVERWRITE on the newest snapshot, and not on the one that it has read. The commit then removes
// the rows that were copied in between, and does not say which snapshot it has read. So the engine needs a proof that
// it has seen the newest rows that it drops. There are two:
//
//   - It keeps rows of a file that was copied at the same time or later.
//   - It has repeated the statement after a conflict, at which the table had those rows already.

// ErrUnseenRows is the conflict of a commit that may drop rows which its engine has not read.
var ErrUnseenRows = fmt.Errorf("%w: the commit drops the table's newest rows, which may have been copied while the "+
	"statement ran: repeat the statement, or use DELETE", chain.ErrConflict)

// rememberedConflicts bounds the commits and the tables that conflicts remembers.
const rememberedConflicts = 1024

// conflicts remembers the commits that dropped unseen rows. Forgetting a table costs one more conflict.
type conflicts struct {
	mu        sync.Mutex
	files     *lru.Cache[string, struct{}] // one added file of each commit
	sequences *lru.Cache[string, int64]    // by table: its sequence number at the last conflict
}

func newConflicts() *conflicts {
	files, _ := lru.New[string, struct{}](rememberedConflicts) // fails only for an invalid size
	sequences, _ := lru.New[string, int64](rememberedConflicts)
	return &conflicts{files: files, sequences: sequences}
}

// admit reports whether a commit that adds a file comes from a statement that has seen a sequence number. If not, it
// records a conflict.
func (c *conflicts) admit(m table.Metadata, file string, sequence int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	// An engine retries a commit by itself with the same files, without reading the table again.
	isRetry := c.files.Contains(file)
	if seen, _ := c.sequences.Get(m.Location()); sequence <= seen && !isRetry {
		return true
	}

	c.files.Add(file, struct{}{})
	c.sequences.Add(m.Location(), m.LastSequenceNumber())
	return false
}

// checkSeen returns a conflict if the commit writes whole partitions again without their last rows, and may not have
// read those.
func (c *comparison) checkSeen(ctx context.Context, before table.Metadata, was, is *FileSet) error {
	if len(c.added) == 0 { // A statement that writes no rows deletes by a condition.
		return nil
	}

	var seen, unseen int64 // sequence numbers
	for p, removed := range c.removed {
		lastKept, err := c.lastOffset(ctx, c.added[p])
		if err != nil {
			return ClassifyReadError(err)
		}

		for _, f := range removed {
			if err := c.reader.LoadBounds(ctx, &f); err != nil {
				return ClassifyReadError(err)
			}
			keepsRows := f.First <= lastKept
			switch {
			case keepsRows && wasCopied(before, was, &f):
				seen = max(seen, f.Sequence)
			case f.Last > lastKept && len(c.kept[p]) == 0:
				unseen = max(unseen, f.Sequence)
			}
		}
	}
	if unseen <= seen {
		return nil
	}

	// A rewrite also leaves out the last rows if those were deleted before.
	if removed, err := c.validator.countRemovedRows(ctx, was, is); err != nil || removed <= 0 {
		return err
	}

	first := c.added[slices.Min(slices.Collect(maps.Keys(c.added)))]
	file := slices.MinFunc(first, func(a, b manifest.File) int { return strings.Compare(a.Location, b.Location) })
	if c.validator.turns.conflicts.admit(before, file.Location, unseen) {
		return nil
	}
	return ErrUnseenRows
}

// lastOffset returns the highest offset in some files, or -1.
func (c *comparison) lastOffset(ctx context.Context, files []manifest.File) (int64, error) {
	last := int64(-1)
	for _, f := range files {
		if err := c.reader.LoadBounds(ctx, &f); err != nil {
			return 0, err
		}
		last = max(last, f.Last)
	}
	return last, nil
}

// wasCopied reports whether all rows of a file are known to have entered the table together. A merge can join rows that
// the engine has read with later ones.
func wasCopied(m table.Metadata, set *FileSet, f *manifest.File) bool {
	s := m.SnapshotByID(set.Files[objstore.Plain(f.Location)].SnapshotID())
	return s != nil && s.Summary != nil && s.Summary.Operation == table.OpAppend
}
