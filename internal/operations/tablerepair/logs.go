package tablerepair

import (
	"context"
	"encoding/hex"
	"fmt"
	"sync"

	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/offsetset"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// readLogs describes the partitions of a topic that Redis has.
func (c *Cluster) readLogs(ctx context.Context, topic *metadata.Topic) (map[int32]salvage.Log, error) {
	var keys []redisstream.Keys
	for p := range topic.Partitions {
		keys = append(keys, redisstream.NewKeys(c.Namespace, topic.Name, p))
	}
	statuses, err := c.Messages.ReadStatuses(ctx, keys)
	if err != nil {
		return nil, err
	}

	logs := map[int32]salvage.Log{}
	for p := range topic.Partitions {
		status := &statuses[p]
		if status.Err != nil {
			return nil, fmt.Errorf("read partition %d: %w", p, status.Err)
		}
		if status.TopicID != hex.EncodeToString(topic.ID[:]) {
			continue
		}

		log := salvage.Log{
			TableStart: status.LogStart, Start: status.LogStart, LocalStart: status.LocalStart, TieredEnd: status.TieredEnd,
			End: redisstream.EndOffset(status.LastSeq), Epochs: status.Epochs, Compacted: status.CompactedTier,
		}
		if topic.Config.KeepsHistory {
			log.TableStart = max(status.Trimmed, status.HistoryFrom)
		}
		log.Unreadable, err = c.unreadable(ctx, stored.Range{Keys: keys[p], Status: status, From: log.LocalStart, End: log.End})
		if err != nil {
			return nil, fmt.Errorf("check the L0 objects of partition %d: %w", p, err)
		}
		logs[p] = log
	}
	return logs, nil
}

// unreadable returns the offsets of the references whose L0 objects are missing or cut off.
func (c *Cluster) unreadable(ctx context.Context, span stored.Range) (offsetset.Set, error) {
	referenced := map[l0ref.Object][]offsetset.Range{}
	err := span.EachReference(ctx, c.Messages, func(e *redisstream.Entry) bool {
		batch := offsetset.Range{From: max(e.FirstOffset, span.From), To: e.LastOffset + 1}
		referenced[e.Ref.Object] = append(referenced[e.Ref.Object], batch)
		return true
	})
	if err != nil {
		return nil, err
	}

	var missing []offsetset.Range
	for object, batches := range referenced {
		whole, err := c.hasObject(ctx, object)
		if err != nil {
			return nil, err
		}
		if !whole {
			missing = append(missing, batches...)
		}
	}
	return offsetset.Set{}.With(missing...), nil
}

// sharedObjects lets all topics share one listing of the L0 objects.
type sharedObjects struct {
	sync.Mutex
	inventory *objstore.Inventory
}

func (c *Cluster) hasObject(ctx context.Context, object l0ref.Object) (bool, error) {
	c.l0.Lock()
	defer c.l0.Unlock()

	if c.l0.inventory == nil {
		c.l0.inventory = objstore.NewInventory(c.Store, c.NamespaceFolder()+l0.Folder+"/")
	}
	return c.l0.inventory.Has(ctx, l0.NewObjects(c.Store, c.NamespaceFolder()).Location(object), object.Size)
}
