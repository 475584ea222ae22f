package recovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// Lost returns a topic that has a table in the store, or "". Tables that are being deleted do not count, and damaged
// ones do.
func Lost(ctx context.Context, s Source) (topic string, err error) {
	err = remote.Discover(ctx, s.Settings, s.Store, func(f *remote.Found) error {
		switch {
		case errors.Is(f.Err, chain.ErrCorrupt):
			topic = f.Name
		case f.Err != nil:
			return f.Err
		case f.About.Deleting:
			return nil
		default:
			topic = f.Topic
		}
		return errFound
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return topic, err
}

// errFound ends a search.
var errFound = errors.New("found")

// Evidence describes a table or backup that proves that an empty Redis once held data, or returns "" if there is none.
// Only the backups of clusterID count, unless that is empty.
func Evidence(ctx context.Context, s Source, clusterID string) (string, error) {
	topic, err := Lost(ctx, s)
	if topic != "" {
		return "a table for its topic " + topic, nil
	}
	if err != nil {
		return "", err
	}
	return BackupEvidence(ctx, s, clusterID)
}

// BackupEvidence is Evidence without the tables.
func BackupEvidence(ctx context.Context, s Source, clusterID string) (string, error) {
	if s.IgnoreBackups {
		return "", nil
	}
	switch found, err := s.Archive().Newest(ctx, clusterID); {
	case err != nil:
		return "", err
	case found.State != nil && (!found.Empty() || len(found.SealedUsers) > 0):
		return fmt.Sprintf("a recovery file of cluster %s", found.ClusterID), nil
	case len(found.Corrupt) > 0:
		return "a corrupt recovery file", nil
	}
	return "", nil
}

// Stranded is a table that has records but is not registered in Redis.
type Stranded struct {
	Topic, Location string
	Conflict        Conflict
}

// Conflict is what Redis has under the name of a stranded table's topic.
type Conflict int

// The kinds of Conflict.
const (
	NoConflict   Conflict = iota
	EarlierTopic          // one that was deleted before the table's topic was created
	SameTopic             // the table's topic, without the table
	LaterTopic            // one whose log began at offset 0
)

func conflictOf(have *metadata.Topic, table *remote.Found) Conflict {
	switch {
	case have == nil:
		return NoConflict
	case have.ID == table.TopicID:
		return SameTopic
	case have.ID.String() < table.TopicID.String():
		return EarlierTopic
	}
	return LaterTopic
}

// FindStranded lists the tables that Redis has lost. It reads only those that Redis does not list.
func FindStranded(ctx context.Context, s Source, redis *metadata.Restorer) (stranded []Stranded, err error) {
	before, err := redis.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	var unknown []*remote.Found
	err = remote.DiscoverExcept(ctx, s.Settings, s.Store, knownTables(before), func(f *remote.Found) error {
		if f.Err == nil && !f.About.Deleting && len(f.State.Ends) > 0 {
			unknown = append(unknown, f)
		}
		return nil
	})
	if err != nil || len(unknown) == 0 {
		return nil, err
	}
	after, err := redis.ReadState(ctx) // a table may have been created meanwhile
	if err != nil {
		return nil, err
	}
	known := knownTables(after)
	for _, f := range slices.DeleteFunc(unknown, func(f *remote.Found) bool { return known(f.Location) }) {
		stranded = append(stranded, Stranded{f.Topic, f.Location, conflictOf(after.Topics[f.Topic], f)})
	}
	return stranded, nil
}

// knownTables compares the names of the folders, because the same store can be reached by several paths.
func knownTables(r *metadata.StoredState) func(location string) bool {
	known := map[string]bool{}
	for _, t := range r.Tables {
		known[path.Base(t.Location)] = true
	}
	for location := range r.Dropped {
		known[path.Base(location)] = true
	}
	return func(location string) bool { return known[path.Base(location)] }
}
