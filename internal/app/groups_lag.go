package app

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/storage/consumerlag"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// boundsWait is how long a scrape waits for Redis to report the ends of logs, and what lies before them.
const boundsWait = time.Second

// knownGroups lists the groups with their lag, for metrics.
func (k *kafkaRole) knownGroups() []metrics.Group {
	ctx, cancel := context.WithTimeout(context.Background(), boundsWait)
	defer cancel()
	bounds := k.logBounds(ctx)
	var list []metrics.Group
	k.groups.Known(func(name string, state group.State, members int, offsets []groupcoord.Offset) {
		g := metrics.Group{Name: name, State: string(state), Members: members}
		for _, o := range k.withUncommitted(offsets) {
			log := bounds(refOf(o))
			g.Offsets = append(g.Offsets, metrics.GroupOffset{
				Topic: o.Topic, Partition: o.Partition, Offset: o.Offset, LogStart: log.LogStart, LogEnd: log.LogEnd,
			})
		}
		list = append(list, g)
	})
	k.addShareOffsets(ctx, list)
	k.markCaughtUp(ctx, list[:min(len(list), k.parts.cfg.Metrics.MaxGroups)])
	return list
}

// markCaughtUp finds the committed offsets that no record follows.
func (k *kafkaRole) markCaughtUp(ctx context.Context, groups []metrics.Group) {
	positions := map[*metrics.GroupOffset]consumerlag.Position{}
	ends := map[consumerlag.Position]int64{}
	for _, g := range groups {
		for i, o := range g.Offsets {
			next := max(o.Offset, o.LogStart)
			t := topicNamed(k.parts.store, o.Topic)
			if t == nil || next >= o.LogEnd {
				continue
			}
			position := consumerlag.Position{Ref: partition.Ref{Topic: t.Name, ID: t.ID, Partition: o.Partition}, Offset: next}
			positions[&g.Offsets[i]] = position
			ends[position] = o.LogEnd
		}
	}

	caughtUp := k.caughtUp.Check(ctx, ends)
	for o, position := range positions {
		o.CaughtUp = caughtUp[position]
	}
}

// withUncommitted adds the other partitions of the committed topics, at offset -1, since their records are lag too.
func (k *kafkaRole) withUncommitted(committed []groupcoord.Offset) []groupcoord.Offset {
	p := k.parts
	known, topics := map[partition.Ref]bool{}, map[string]uuid.UUID{}
	for _, o := range committed {
		known[partition.Ref{Topic: o.Topic, Partition: o.Partition}] = true
		topics[o.Topic] = o.TopicID
	}
	all := slices.Clip(committed)
	for name, id := range topics {
		t := topicNamed(p.store, name)
		if t == nil || t.ID != id {
			continue
		}
		for index := range t.Partitions {
			if !known[partition.Ref{Topic: name, Partition: index}] {
				place := groupcoord.TopicPartition{Topic: name, Partition: index}
				all = append(all, groupcoord.Offset{TopicPartition: place, TopicID: id, Offset: -1})
			}
		}
	}
	return all
}

// logBounds reads the bounds of every log of the topics that this broker's groups have committed to, and returns a
// lookup whose LogEnd is -1 where they are unknown. It queries Redis even for partitions led here, because retention
// moves their start without notice. The cached bounds are the fallback.
func (k *kafkaRole) logBounds(ctx context.Context) func(partition.Ref) partition.Bounds {
	p := k.parts
	known := map[partition.Ref]partition.Bounds{}
	p.logs.EachKnownBounds(func(ref partition.Ref, b partition.Bounds) { known[ref] = b })
	refs := map[partition.Ref]bool{}
	k.groups.Known(func(_ string, _ group.State, _ int, offsets []groupcoord.Offset) {
		for _, o := range k.withUncommitted(offsets) {
			refs[refOf(o)] = true
		}
	})
	maps.Copy(known, p.logs.StoredBounds(ctx, slices.Collect(maps.Keys(refs))))
	return func(ref partition.Ref) partition.Bounds {
		if b, ok := known[ref]; ok {
			return b
		}
		return partition.Bounds{LogEnd: -1}
	}
}
