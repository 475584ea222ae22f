package metadata

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// ErrProtectionUnknown refuses to delete a table's history while Redis may have forgotten that it is protected.
var ErrProtectionUnknown = errors.New("the topic may be protected against deletion, since Redis has not been compared " +
	"with the object store yet: wait for the store, or set " + topicconfig.DeletionProtection + "=false")

// checkUnprotected reads the topic from Redis, because another broker may have protected it a moment ago.
func (ts *Topics) checkUnprotected(ctx context.Context, t *Topic) error {
	// A Redis that was restored from an old snapshot gets the later settings back from the store. The first read reveals
	// such a server, and the second one sees those settings.
	if _, err := ts.deletions.current(ctx, t); err != nil {
		return err
	}
	if err := ts.conn.awaitCatchUp(ctx, t.Name); err != nil {
		return err
	}
	stored, err := ts.deletions.current(ctx, t)
	if err != nil {
		return err
	}

	_, decided := stored.Configs[topicconfig.DeletionProtection]
	mayBeForgotten := !decided && !ts.caughtUp() && ts.cache.schema.Allows(topicconfig.Protection)
	switch {
	case topicconfig.Protected(stored.Configs):
		return topicconfig.ErrProtected
	case stored.Config.KeepsHistory && mayBeForgotten:
		return ErrProtectionUnknown
	}
	return nil
}
