package recovery

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// sharePlan is what is written for a share group. Its record and its state in each partition can be lost separately.
type sharePlan struct {
	topics  []uuid.UUID // nil if Redis still lists them all
	windows map[partition.Ref]*delivery.Window
}

func (t Target) shares() *sharestore.Store {
	redis := t.Metadata
	if t.MessagesRestorer != nil {
		redis = t.MessagesRestorer
	}
	return sharestore.New(redis.Redis, redis.Namespace, "recover", groupTimeout)
}

// planShareGroup takes from the backup the partitions in which Redis has no state of the group.
func planShareGroup(
	ctx context.Context, t Target, name string, saved []recoveryfile.Share, topics map[uuid.UUID]*Topic,
) (Group, error) {
	saved = slices.DeleteFunc(slices.Clone(saved), func(s recoveryfile.Share) bool {
		topic := topics[s.TopicID]
		return topic == nil || s.Partition < 0 || int(s.Partition) >= len(topic.Logs)
	})
	listed, err := t.groups().ShareTopics(ctx, name)
	if err != nil {
		return Group{}, err
	}
	refs, unlisted := make([]partition.Ref, len(saved)), map[uuid.UUID]bool{}
	for i, s := range saved {
		refs[i] = partition.Ref{Topic: topics[s.TopicID].Name, ID: s.TopicID, Partition: s.Partition}
		if _, ok := listed[s.TopicID]; !ok {
			unlisted[s.TopicID] = true
		}
	}
	plan := &sharePlan{slices.Collect(maps.Keys(unlisted)), map[partition.Ref]*delivery.Window{}}
	g := Group{Name: name, Type: string(group.Share), Action: Keep, Offsets: []Offset{}, share: plan}
	for i, kept := range t.shares().Read(ctx, name, refs) {
		if kept.Err != nil && !errors.Is(kept.Err, delivery.ErrCorrupt) {
			return Group{}, kept.Err
		}
		if stored, err := delivery.Decode(saved[i].State); kept.Window == nil && err == nil {
			start, ref := stored.Start(), refs[i]
			topics[ref.ID].Logs[ref.Partition].clampWindow(stored.Window)
			plan.windows[ref] = stored.Window
			g.Offsets = append(g.Offsets,
				Offset{Topic: ref.Topic, Partition: ref.Partition, Offset: stored.Start(), Committed: start})
		}
	}
	if len(plan.topics)+len(plan.windows) > 0 {
		g.Action = Restore
	}
	return g, nil
}

// clampWindow forgets the records that the recovered log lacks, so that new ones at their offsets are delivered.
func (l *Log) clampWindow(w *delivery.Window) {
	start, end := l.Start, l.End
	if l.kept != nil {
		start, end = l.kept.Start, l.kept.End
	}
	w.Truncate(end)
	w.SkipTo(start)
}

// restoreShares lists the topics first, so that no state is left where deleting the group would miss it.
func (g *Group) restoreShares(ctx context.Context, store *groupcoord.RedisStore, shares *sharestore.Store) error {
	token, found, err := store.Claim(ctx, g.Name)
	if err != nil {
		return err
	}
	if len(g.share.topics) > 0 {
		changes, err := group.WithShareTopics(g.Name, found.Group, g.share.topics, time.Now())
		if err != nil || len(found.Offsets) > 0 {
			return nil // a group of another type has taken the name since
		}
		if err := store.Save(ctx, g.Name, token, changes); err != nil {
			return err
		}
	}
	for ref, w := range g.share.windows {
		if err := shares.Restore(ctx, g.Name, ref, w); err != nil {
			return err
		}
	}
	return nil
}
