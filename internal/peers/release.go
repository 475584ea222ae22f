package peers

import (
	"context"
	"fmt"
	"slices"
)

// VersionLabel is the label under which a member names its version of korvet.
const VersionLabel = "version"

// oldestMinor is the 8 of 0.8.0, the oldest release whose members this one works with.
const oldestMinor = 8

// OldMembers describes the members that run a release before 0.8.0.
func (s *Status) OldMembers() (old []string) {
	for _, m := range s.Members {
		var minor int
		version := m.Labels[VersionLabel]
		if _, err := fmt.Sscanf(version, "0.%d.", &minor); err == nil && minor < oldestMinor {
			old = append(old, fmt.Sprintf("member %d at %s with korvet %s", m.ID, m.Address, version))
		}
	}
	return old
}

// OldMembers is Status.OldMembers of the first member that answers, without the machine that asks, whose former process
// may still be listed. It is empty if none answers in time.
func (c Cluster) OldMembers(ctx context.Context, self int) []string {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()

	first, _ := c.callAll(ctx, readStatus, func(r *reply) bool { return r.Status != nil })
	if first == nil {
		return nil
	}
	_ = first.conn.Close()

	status := first.Status
	status.Members = slices.DeleteFunc(status.Members, func(m MemberStatus) bool { return m.ID == self })
	return status.OldMembers()
}
