package recovery

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// groupTimeout bounds one command for a group.
const groupTimeout = time.Minute

// Group is a consumer group whose offsets are written: all offsets of a restored group, or the clamped offsets of a
// kept one.
type Group struct {
	Name    string   `json:"group"`
	Action  string   `json:"action"`
	Offsets []Offset `json:"offsets"`
	Type    string   `json:"type,omitempty"` // "share" for a share group
	share   *sharePlan
}

// Offset is a committed offset after the recovery.
type Offset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Committed is the offset that the group had committed. It differs if the records in between are gone.
	Committed int64 `json:"committed"`
	saved     recoveryfile.Offset
}

func (t Target) groups() *groupcoord.RedisStore {
	store := groupcoord.NewRedisStore(t.Metadata.Redis, t.Metadata.Namespace, "recover", groupTimeout)
	store.Log = slog.New(slog.DiscardHandler) // the coordinator reports unreadable fields
	return store
}

// planGroups takes each group's offsets from Redis if it still has some, and otherwise from the backup.
func (p *Plan) planGroups(ctx context.Context, t Target) error {
	if !p.lost {
		return nil
	}
	store := t.groups()
	listed, err := store.Names(ctx)
	if err != nil {
		return err
	}
	saved := map[string]recoveryfile.Group{}
	for _, name := range listed {
		saved[name] = recoveryfile.Group{}
	}
	if p.state != nil {
		for _, g := range p.state.Groups {
			saved[string(g.Name)] = g
		}
	}
	topics := map[uuid.UUID]*Topic{}
	for i := range p.Topics {
		topics[p.Topics[i].ID] = &p.Topics[i]
	}
	names := slices.Sorted(maps.Keys(saved))
	groups := make([]Group, len(names))
	err = inParallel(ctx, len(names), func(ctx context.Context, i int) error {
		committed, _, err := store.Committed(ctx, names[i])
		if shares := saved[names[i]].Shares; err == nil && len(committed) == 0 && len(shares) > 0 {
			groups[i], err = planShareGroup(ctx, t, names[i], shares, topics)
		} else {
			groups[i] = planGroup(names[i], committed, saved[names[i]].Offsets, topics)
		}
		return err
	})
	p.Groups = slices.DeleteFunc(groups, func(g Group) bool {
		_, isListed := slices.BinarySearch(listed, g.Name) // in a Cluster, the list can be lost alone
		if g.share != nil {
			return g.Action == Keep && isListed
		}
		return len(g.Offsets) == 0 && (isListed || g.Action == Restore)
	})
	return err
}

func planGroup(name string, committed []groupcoord.Offset, saved []recoveryfile.Offset, topics map[uuid.UUID]*Topic) Group {
	g := Group{Name: name, Action: Restore, Offsets: []Offset{}}
	if len(committed) > 0 {
		g.Action = Keep
		saved = recoveryfile.GroupOf(name, committed).Offsets
	}
	for _, o := range saved {
		t := topics[o.TopicID]
		if t == nil || o.Partition < 0 || int(o.Partition) >= len(t.Logs) {
			continue
		}
		offset := t.Logs[o.Partition].clamp(o.Offset)
		if g.Action == Restore || offset != o.Offset {
			g.Offsets = append(g.Offsets, Offset{t.Name, o.Partition, offset, o.Offset, o})
		}
	}
	return g
}

// clamp moves a commit into the recovered log. Above the end, the consumer would skip new records. Below the start, it
// would be reset, by default to the end. A negative commit names no offset.
func (l *Log) clamp(offset int64) int64 {
	start, end := l.Start, l.End
	if l.kept != nil {
		start, end = l.kept.Start, l.kept.End
	}
	if offset < 0 {
		return offset
	}
	return min(max(offset, start), end)
}

func (g *Group) restore(ctx context.Context, store *groupcoord.RedisStore) error {
	token, _, err := store.Claim(ctx, g.Name)
	if err != nil {
		return err
	}

	offsets := make([]groupcoord.Offset, len(g.Offsets))
	for i, o := range g.Offsets {
		offsets[i] = o.commit(time.Now()) // so that it does not expire before the group's members are back
	}
	return store.Commit(ctx, g.Name, token, offsets, nil)
}

// commit returns the offset as it is stored, with its saved commit time unless that is earlier than notBefore.
func (o *Offset) commit(notBefore time.Time) groupcoord.Offset {
	c := groupcoord.Offset{
		TopicPartition: groupcoord.TopicPartition{Topic: o.Topic, Partition: o.Partition}, TopicID: o.saved.TopicID,
		Offset: o.Offset, LeaderEpoch: o.saved.LeaderEpoch, Metadata: string(o.saved.Metadata),
		CommitMs: max(o.saved.CommitMs, notBefore.UnixMilli()),
	}
	if o.Offset != o.Committed {
		c.LeaderEpoch = -1
	}
	return c
}
