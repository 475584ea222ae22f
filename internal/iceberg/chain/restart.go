package chain

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Restarted returns the last version of a second table among the versions before newest, or nil. Releases up to
// 0.7.0 created one if a table without records lacked version 1, as it does after a restore or a move. The two differ
// in their UUIDs. A commit on the result follows newest.
func (c *Chain) Restarted(ctx context.Context, newest *Version, past []Past) (last *Version, _ error) {
	for _, p := range past {
		v, err := c.At(ctx, p.Location)
		if errors.Is(err, ErrCorrupt) || errors.Is(err, objstore.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if v.Metadata.TableUUID() == newest.Metadata.TableUUID() {
			break
		}
		last = v
	}
	if last == nil {
		return nil, nil
	}

	last.Number = newest.Number
	last.read = newest.read
	return last, c.verifyTopic(last.Metadata)
}
