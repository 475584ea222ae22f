package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Group is a group with all its commits.
type Group struct {
	Name, State, Type string
	Offsets           kadm.OffsetResponses
}

// Active reports whether a group has members.
func (g *Group) Active() bool { return HasMembers(g.State) }

// Commits returns the offsets that the group has committed, by topic and partition.
func (g *Group) Commits() (commits []kadm.Offset) {
	for _, o := range g.Offsets.Sorted() {
		if o.Err == nil && o.At >= 0 {
			commits = append(commits, o.Offset)
		}
	}
	return commits
}

// HasMembers reports whether a group in the given state has members.
func HasMembers(state string) bool { return state != "Empty" && state != "Dead" }

// Groups lists the groups that commit offsets, by name.
func (c *Cluster) Groups(ctx context.Context) ([]Group, error) {
	listed, err := c.Admin.ListGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("list groups: %w", err)
	}
	var names []string
	for _, g := range listed.Sorted() {
		if g.GroupType != "share" { // share groups commit no offsets
			names = append(names, g.Group)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	var groups []Group
	fetched := c.Admin.FetchManyOffsets(ctx, names...)
	for _, name := range names {
		one := fetched[name]
		if errors.Is(one.Err, kerr.GroupIDNotFound) { // deleted since the listing
			continue
		}
		if one.Err != nil {
			return nil, fmt.Errorf("fetch offsets of group %s: %w", name, one.Err)
		}
		groups = append(groups, Group{Name: name, State: listed[name].State, Type: listed[name].GroupType, Offsets: one.Fetched})
	}
	return groups, nil
}
