package recoveryfile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// Drop records that a table is deleted on purpose. Without it, a Redis that has forgotten the deletion could not be told
// from a store that has lost the table. The next recovery file would say the same, but may come too late.
type Drop struct {
	// Topic is the definition of a topic that lives on without the table. Its logs have no bounds. It is nil if the topic
	// was deleted.
	Topic *Topic
}

// Drops lists a cluster's drop records: by name, when each was written.
type Drops map[string]time.Time

// Of returns when the drop of a table was recorded.
func (d Drops) Of(t metadata.Table) (at time.Time, recorded bool) {
	at, recorded = d[dropName(t)]
	return at, recorded
}

// HasTopic reports whether the drop of any table of a topic is recorded.
func (d Drops) HasTopic(id uuid.UUID) bool {
	prefix := id.String()
	for name := range d {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// dropName has a hash of the table's folder, whose name may already be as long as a file system allows.
func dropName(t metadata.Table) string {
	folder := sha256.Sum256([]byte(path.Base(t.Location)))
	return fmt.Sprintf("%s.%x", t.TopicID, folder[:8])
}

// dropPrefix needs no folder of its own, for which a full disk would have no room.
func (a *Archive) dropPrefix(clusterID string) string { return a.root + clusterID + "/dropped-" }

// RecordDrop stores or replaces a table's drop record. That of a deleted topic is empty, so it fits on a full disk.
func (a *Archive) RecordDrop(ctx context.Context, clusterID string, t metadata.Table, d Drop) (err error) {
	var body []byte
	if d.Topic != nil {
		body, err = json.Marshal(d.Topic)
	}
	if err == nil {
		err = a.store.Put(ctx, a.dropPrefix(clusterID)+dropName(t), bytes.NewReader(body))
	}
	if err != nil {
		return fmt.Errorf("record the drop of table %s: %w", t.Name, err)
	}
	return nil
}

// ReadDrop reads a table's drop record. It returns ErrCorrupt for a damaged one.
func (a *Archive) ReadDrop(ctx context.Context, clusterID string, t metadata.Table) (d Drop, _ error) {
	body, err := a.store.Read(ctx, a.dropPrefix(clusterID)+dropName(t))
	if err != nil {
		return d, fmt.Errorf("read the drop record of table %s: %w", t.Name, err)
	}
	if len(body) == 0 {
		return d, nil
	}

	d.Topic = new(Topic)
	if err := json.Unmarshal(body, d.Topic); err != nil || d.Topic.ID != t.TopicID {
		return Drop{}, fmt.Errorf("decode the drop record of table %s: %w", t.Name, ErrCorrupt)
	}
	return d, nil
}

// WithdrawDrop deletes a table's drop record.
func (a *Archive) WithdrawDrop(ctx context.Context, clusterID string, t metadata.Table) error {
	return a.store.Delete(ctx, []string{a.dropPrefix(clusterID) + dropName(t)})
}

// PruneDrops deletes the drop records that were written before a time.
func (a *Archive) PruneDrops(ctx context.Context, clusterID string, before time.Time) error {
	return objstore.DeleteListed(ctx, a.store, a.root+clusterID+"/", func(o objstore.Object) bool {
		return strings.HasPrefix(o.Location, a.dropPrefix(clusterID)) && o.Modified.Before(before)
	})
}
