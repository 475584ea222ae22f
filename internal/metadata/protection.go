package metadata

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// ErrProtectionUnknown refuses to delete a table's history while Redis may have forgotten that it is protected.
var ErrProtectionUnknown = errors.New("the topic may be protected against deletion, since Redis has not been compared " +
	"with the object store yet: wait for the store, or set " + topicconfig.DeletionProtection + "=false")

// CheckUnprotected fails unless a topic's rows may be deleted. Errors: topicconfig.ErrProtected, ErrProtectionUnknown,
// ErrUnknownTopic, ErrUnavailable.
func (ts *Topics) CheckUnprotected(ctx context.Context, id uuid.UUID) error {
	t, err := ts.TopicByID(ctx, id)
	if err == nil {
		err = ts.checkUnprotected(ctx, t)
	}
	if errors.Is(err, ErrUnavailable) {
		return fmt.Errorf("its topic's protection cannot be read, so repeat it later: %w", err)
	}
	return err
}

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
	mayBeForgotten := !decided && !ts.caughtUp()
	switch {
	case topicconfig.Protected(stored.Configs):
		return topicconfig.ErrProtected
	case stored.Config.KeepsHistory && mayBeForgotten:
		return ErrProtectionUnknown
	}
	return nil
}

// PinRetention stores the retention that protected topics inherit, wherever it is higher than the one that they have
// stored. Any number of processes may call it.
func (ts *Topics) PinRetention(ctx context.Context) error {
	if !ts.caughtUp() { // Redis may have forgotten a pin, and the default that it came from.
		return nil
	}

	for _, t := range ts.All() {
		configs, changed := ts.cache.schema.Repin(t.Name, t.Configs)
		if !changed {
			continue
		}
		_, err := ts.Alter(ctx, t, t.Partitions, configs)
		if err != nil && !errors.Is(err, ErrVersionConflict) && !errors.Is(err, ErrUnknownTopic) {
			return err
		}
	}
	return nil
}
