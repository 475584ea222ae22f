package partition_test

import (
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

var othersDead = partition.Standalone{OthersDead: true}

// stubCluster answers as Standalone does, except where a test sets a field.
type stubCluster struct {
	partition.Standalone
	moved     *atomic.Bool // every partition is placed on another broker
	placedOn  string
	cutOff    *atomic.Bool // the broker only guesses at placement
	dead      func(owner string) bool
	createdOn *string
}

func (c stubCluster) Placement(partition.Ref) error {
	if c.moved != nil && c.moved.Load() {
		return partition.ErrNotLeader
	}
	return nil
}

func (c stubCluster) PlacedOn(partition.Ref) string { return c.placedOn }

func (c stubCluster) AssignsEpochs() bool { return c.cutOff == nil || !c.cutOff.Load() }

func (c stubCluster) OwnerDead(owner string) bool {
	return c.OthersDead || c.dead != nil && c.dead(owner)
}

func (c stubCluster) MayBeForgotten(_ partition.Ref, servers string) bool {
	return c.createdOn != nil && (servers == "" || servers != *c.createdOn)
}
