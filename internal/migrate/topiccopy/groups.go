package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// GroupPosition is a group's committed offsets in the source.
type GroupPosition struct {
	Name    string     `json:"group"`
	State   string     `json:"state"`
	Offsets []Position `json:"offsets"`
}

// Position is a committed offset.
type Position struct {
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// Active reports whether a group has members, in which case no other client may commit for it.
func (g *GroupPosition) Active() bool { return migrate.HasMembers(g.State) }

// GroupResult is the outcome of translating a group's offsets.
type GroupResult struct {
	Name    string        `json:"group"`
	Done    string        `json:"done"` // "translated", "translated before", or the reason for failure
	Offsets []NewPosition `json:"offsets,omitempty"`
	From    []Position    `json:"from,omitempty"`
	err     error         // why the translation failed
	plan    *translator   // nil if the group is skipped
}

// NewPosition is a group's translated offset in the target.
type NewPosition struct {
	Position
	Again int64 `json:"again"` // already processed records that the group will read again
}

// groupsOf lists the groups that have committed offsets for the source.
func groupsOf(ctx context.Context, c *migrate.Cluster, source string) ([]GroupPosition, error) {
	all, err := c.Groups(ctx)
	if err != nil {
		return nil, err
	}
	groups := []GroupPosition{}
	for _, one := range all {
		g := GroupPosition{Name: one.Name, State: one.State}
		for _, o := range one.Commits() {
			if o.Topic == source {
				g.Offsets = append(g.Offsets, Position{Partition: o.Partition, Offset: o.At, Metadata: o.Metadata})
			}
		}
		if len(g.Offsets) > 0 {
			groups = append(groups, g)
		}
	}
	return groups, nil
}

// translateGroups commits offsets in the target for each group that has not been translated yet.
func (m *Migration) translateGroups(ctx context.Context, groups []GroupPosition) ([]GroupResult, error) {
	results := make([]GroupResult, len(groups))
	same := len(m.source.Leaders) == len(m.target.Leaders)
	for i, g := range groups {
		r := &results[i]
		r.Name, r.From = g.Name, g.Offsets
		switch {
		case slices.Contains(m.state.groups, g.Name):
			r.Done = "translated before"
		case g.Active():
			r.err = fmt.Errorf("group %s is %s: stop its members, then repeat the cutover", g.Name, g.State)
		default:
			committed := map[int32]int64{}
			for _, o := range g.Offsets {
				committed[o.Partition] = o.Offset
			}
			r.plan = newTranslator(same, committed)
		}
	}
	if err := m.findPositions(ctx, results); err != nil {
		return nil, err
	}
	return results, m.commitAll(ctx, results)
}

// findPositions computes the new positions. It reads the journal twice instead of holding it in memory.
func (m *Migration) findPositions(ctx context.Context, results []GroupResult) error {
	for _, pass := range []func(*translator, Piece){(*translator).find, (*translator).count} {
		s := newState(func(one intent) error {
			for _, p := range one.pieces {
				for i := range results {
					if results[i].plan != nil {
						pass(results[i].plan, p)
					}
				}
			}
			return nil
		})
		reader := &journal{cluster: m.o.To, topic: m.journal.topic}
		if err := reader.read(ctx, s.apply); err != nil {
			return err
		}
	}
	return nil
}

func (m *Migration) commitAll(ctx context.Context, results []GroupResult) error {
	starts, err := listOffsets(ctx, m.o.To, m.target, kafkaadmin.LogStart)
	if err != nil {
		return err
	}
	var problems []error
	for i := range results {
		r := &results[i]
		if r.plan != nil {
			r.err = m.commit(ctx, r, starts)
		}
		if r.err != nil {
			r.Done = r.err.Error()
			problems = append(problems, r.err)
		}
	}
	return errors.Join(problems...)
}

// commit commits a group's new offsets as a non-member, and journals that.
func (m *Migration) commit(ctx context.Context, r *GroupResult, starts []int64) error {
	at := r.plan.positions(starts, m.state.cutover.Target)
	offsets := kadm.Offsets{}
	for _, target := range slices.Sorted(maps.Keys(at)) {
		one := NewPosition{
			Position: Position{Partition: target, Offset: at[target], Metadata: metadata(r.From, target, r.plan.same)},
			Again:    r.plan.again[target],
		}
		r.Offsets = append(r.Offsets, one)
		offsets.Add(kadm.Offset{
			Topic: m.target.Name, Partition: target, At: one.Offset, LeaderEpoch: -1, Metadata: one.Metadata,
		})
	}

	err := migrate.RetryUnknownTopic(ctx, func() error { return m.o.To.Admin.CommitAllOffsets(ctx, r.Name, offsets) })
	if err != nil {
		if errors.Is(err, kerr.UnknownMemberID) {
			err = errors.New("it has members, stop them, then repeat the cutover")
		}
		return fmt.Errorf("commit offsets of group %s: %w", r.Name, err)
	}
	r.Done = "translated"
	return m.record(ctx, Entry{Group: &GroupDone{Name: r.Name}})
}

// metadata returns the commit metadata for a target partition. If the partition count is unchanged, that is the same
// partition's. Otherwise it is the metadata that all commits share, or "".
func metadata(from []Position, target int32, same bool) string {
	for _, p := range from {
		switch {
		case same && p.Partition == target:
			return p.Metadata
		case !same && p.Metadata != from[0].Metadata:
			return ""
		}
	}
	if same {
		return ""
	}
	return from[0].Metadata
}
