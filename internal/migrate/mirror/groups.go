package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Group is a consumer group with commits for the moved topics.
type Group struct {
	Name           string `json:"group"`
	ActiveAtSource bool   `json:"active_at_source"` // it has members there
	ActiveAtTarget bool   `json:"active_at_target"`
	// Behind is how many offsets the group would read again if it started at the target now, and Ahead how many it has
	// committed there beyond its commits at the source.
	Behind int64 `json:"behind"`
	Ahead  int64 `json:"ahead"`

	streams bool // its type at the source
	commits []commit
}

// commit is a group's position in one partition.
type commit struct {
	from    kadm.Offset
	to      int64 // -1 for none
	copied  int64 // the target's log end, or -1 if that is unknown
	cutOver bool
}

type commitKey struct {
	group, topic string
	partition    int32
}

// readGroups reads the groups of topics from both sides.
func (cs clusters) readGroups(ctx context.Context, topics []topic) ([]Group, error) {
	selected := map[string]*topic{}
	for i := range topics {
		selected[topics[i].name] = &topics[i]
	}
	from, err := cs[source].Groups(ctx)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	to, err := cs[target].Groups(ctx)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	atTarget := map[string]migrate.Group{}
	for _, g := range to {
		atTarget[g.Name] = g
	}
	groups := []Group{}
	for _, g := range from {
		other, exists := atTarget[g.Name]
		one := Group{Name: g.Name, ActiveAtSource: g.Active(), ActiveAtTarget: exists && other.Active()}
		one.streams = g.Type == "streams"
		for _, o := range g.Commits() {
			if t := selected[o.Topic]; t != nil && int(o.Partition) < len(t.parts) {
				one.add(t, o, other.Offsets)
			}
		}
		if len(one.commits) > 0 {
			groups = append(groups, one)
		}
	}
	return groups, nil
}

func (g *Group) add(t *topic, from kadm.Offset, atTarget kadm.OffsetResponses) {
	p := t.parts[from.Partition]
	c := commit{from: from, to: -1, copied: p.end.Load(), cutOver: t.state() == CutOver}
	if have, ok := atTarget.Lookup(from.Topic, from.Partition); ok && have.Err == nil {
		c.to = have.At
	}
	g.Behind += max(0, from.At-max(c.to, p.sourceStart.Load()))
	g.Ahead += max(0, c.to-from.At)
	g.commits = append(g.commits, c)
}

// groupFollower copies the commits of the groups that have no members at the target.
type groupFollower struct {
	clusters clusters
	// copied holds the commits that the target has from the source. Any other may be the group's own progress there,
	// and never moves back.
	copied map[commitKey]int64
}

func (f *groupFollower) follow(ctx context.Context, topics []topic) error {
	if len(topics) == 0 {
		return nil
	}
	groups, err := f.clusters.readGroups(ctx, topics)
	if err != nil {
		return err
	}
	var problems []error
	for i := range groups {
		if !groups[i].ActiveAtTarget {
			problems = append(problems, f.copyCommits(ctx, &groups[i]))
		}
	}
	return errors.Join(problems...)
}

func (f *groupFollower) copyCommits(ctx context.Context, g *Group) error {
	offsets := kadm.Offsets{}
	for _, c := range g.commits {
		key := commitKey{g.Name, c.from.Topic, c.from.Partition}
		at := c.from.At
		if !c.cutOver { // a consumer beyond the log end would reset its position
			at = min(at, c.copied)
		}
		switch last, wasCopied := f.copied[key]; {
		case at < 0:
		case at == c.to:
			f.copied[key] = at
		case at > c.to, wasCopied && last == c.to && at == c.from.At:
			// A leader epoch of the source would mean another position at the target.
			offsets.Add(kadm.Offset{
				Topic: key.topic, Partition: key.partition, At: at, LeaderEpoch: -1, Metadata: c.from.Metadata,
			})
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	switch err := f.clusters[target].Admin.CommitAllOffsets(ctx, g.Name, offsets); {
	case errors.Is(err, kerr.UnknownMemberID): // it has just started at the target
	case err != nil:
		return kafkaadmin.GroupError("commit the offsets of", g.Name, err, "")
	default:
		offsets.Each(func(o kadm.Offset) { f.copied[commitKey{g.Name, o.Topic, o.Partition}] = o.At })
	}
	return nil
}
