package app

import (
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// topicOf returns a partition's topic from the metadata cache, or nil if that incarnation is gone.
func topicOf(store *metadata.Store, ref partition.Ref) *metadata.Topic {
	t := topicNamed(store, ref.Topic)
	if t == nil || t.ID != ref.ID {
		return nil
	}
	return t
}

// partitionTopics implements partition.Topics with the metadata cache.
type partitionTopics struct{ parts *parts }

func (p partitionTopics) MinReplicas(ref partition.Ref) int {
	if t := topicOf(p.parts.store, ref); t != nil {
		return t.Config.MinInsyncReplicas
	}
	return 1
}

func (p partitionTopics) Tiered(ref partition.Ref) bool {
	return p.parts.store.Tables.TableMayHave(ref.ID, ref.Partition)
}

func (p partitionTopics) Compacted(ref partition.Ref) bool {
	t := topicOf(p.parts.store, ref)
	return t != nil && t.Config.CompactsInTable()
}

func (p partitionTopics) Mirrored(ref partition.Ref) bool {
	t := topicOf(p.parts.store, ref)
	return t != nil && t.Config.Mirror
}

func (p partitionTopics) Held(ref partition.Ref) bool {
	return p.parts.tier != nil && p.parts.rewind.Held(ref.Topic)
}

// partitionCluster implements partition.Cluster with the list of brokers.
type partitionCluster struct {
	store *metadata.Store
	owner *ownerLock // may be nil
}

var errPlacedElsewhere = fmt.Errorf("%w: it is placed on another broker", partition.ErrNotLeader)

func (c partitionCluster) Placement(ref partition.Ref) error {
	switch exists, here := c.store.Cluster.Placement(ref.ID, ref.Partition); {
	case !exists:
		return partition.ErrUnknownPartition
	case !here:
		return errPlacedElsewhere
	}
	return nil
}

func (c partitionCluster) PlacedOn(ref partition.Ref) string {
	nodes := c.store.Cluster.Nodes()
	self := c.store.Cluster.Self()
	id, _ := metadata.Leader(nodes, ref.ID, ref.Partition)

	i := slices.IndexFunc(nodes, func(n metadata.Node) bool { return n.ID == id })
	if i < 0 || id == self.ID { // a rewound Redis may list an earlier process of this broker
		return ownerName(self)
	}
	return ownerName(nodes[i])
}

// AssignsEpochs is false on a broker that is cut off, because it only guesses at placement.
func (c partitionCluster) AssignsEpochs() bool { return !c.store.Cluster.CutOff() }

func (c partitionCluster) OwnerDead(owner string) bool { return c.owner.isGone(owner) }

func (c partitionCluster) MayBeForgotten(ref partition.Ref, servers string) bool {
	t := topicOf(c.store, ref)
	return servers == "" || t == nil || t.CreatedOn != servers
}

// partitionObserver passes the partitions' events to the metrics, and to the parts that act on them.
type partitionObserver struct{ parts *parts }

func (o partitionObserver) AppendDone(records, bytes int, took time.Duration, err error) {
	o.parts.metrics.Storage.Appended(records, bytes, took, err)
	o.parts.refusals.note(err)
}

func (o partitionObserver) ReadDone(tier string, bytes int, took time.Duration, err error) {
	o.parts.metrics.Storage.Read(tier, bytes, took, err)
	if tier == partition.RemoteTier {
		o.parts.metrics.Storage.RemoteRead(bytes, err)
	}
}

func (o partitionObserver) ValuesCompressed(p partition.Ref, plain, stored int) {
	o.parts.metrics.Storage.ValuesCompressed(p.Topic, plain, stored)
}

func (o partitionObserver) ValueCorrupt(partition.Ref) { o.parts.metrics.Storage.ValueCorrupt() }

func (o partitionObserver) Fenced(result string) { o.parts.metrics.Storage.Fenced(result) }

func (o partitionObserver) Lost(loss partition.Loss) {
	o.parts.metrics.Storage.Truncated(loss.Records)
	o.parts.losses.recordsLost(loss)
}

// LogStartRaised wakes the storage worker, which deletes what DeleteRecords has hidden.
func (o partitionObserver) LogStartRaised(ref partition.Ref) {
	o.parts.activity.Touch(ref)
	if worker := o.parts.worker; worker != nil {
		worker.storage.Wake(ref)
	}
}
