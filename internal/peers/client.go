package peers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/peers/link"
)

// The methods of Cluster serve processes that are no members: further brokers, workers and commands. They keep no
// state, and ask all members at once.

// reply is one member's answer to a request.
type reply struct {
	id   int
	conn *link.Conn // nil after an error
	answer
	err error
}

// callAll sends a request to every member, and returns the first reply that matches, or else all of them. The caller
// closes the connection of the match.
func (c Cluster) callAll(ctx context.Context, p purpose, matches func(*reply) bool) (match *reply, others []*reply) {
	_, _ = c.Secret.Reload() // after a failure the previous secret is used
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	client := &caller{Cluster: c, id: election.None}
	replies := make(chan *reply, len(c.Addresses))
	for id := range c.Addresses {
		go func() {
			r := &reply{id: id}
			r.conn, r.answer, r.err = client.call(ctx, id, request{Purpose: p})
			replies <- r
		}()
	}
	for range c.Addresses {
		r := <-replies
		if r.err == nil && match == nil && matches(r) {
			match = r
			cancel()
			continue
		}
		if r.conn != nil {
			_ = r.conn.Close()
		}
		others = append(others, r)
	}
	slices.SortFunc(others, func(a, b *reply) int { return cmp.Compare(a.id, b.id) })
	return match, others
}

func anyReply(*reply) bool { return true }

// failure summarizes the errors of all members. It is a MismatchError if most of them are.
func (c Cluster) failure(replies []*reply) error {
	var lines []string
	mismatches := 0
	for _, r := range replies {
		lines = append(lines, fmt.Sprintf("%s: %v", c.Addresses[r.id], r.err))
		if isMismatch(r.err) {
			mismatches++
		}
		if mismatches > len(c.Addresses)/2 {
			return r.err
		}
	}
	return errors.New(strings.Join(lines, "; "))
}

// DialPrimary connects to the primary's Redis. The primary closes the connection when it is replaced or cut off.
func (c Cluster) DialPrimary(ctx context.Context) (net.Conn, error) {
	primary, others := c.callAll(ctx, useRedis, anyReply)
	if primary != nil {
		return primary.conn, nil
	}
	err := c.failure(others)
	if isMismatch(err) {
		return nil, err
	}
	return nil, &NoPrimaryError{Reason: err.Error()}
}

// Status returns the cluster as the primary sees it, or else as the member does that knows most.
func (c Cluster) Status(ctx context.Context) (Status, error) {
	fromPrimary := func(r *reply) bool {
		return r.Status != nil && r.Status.Problem == "" && r.Status.Primary == r.Status.Self
	}
	primary, others := c.callAll(ctx, readStatus, fromPrimary)
	if primary != nil {
		_ = primary.conn.Close()
		return *primary.Status, nil
	}
	answered := slices.DeleteFunc(slices.Clone(others), func(r *reply) bool { return r.Status == nil })
	if len(answered) == 0 {
		return Status{}, fmt.Errorf("ask the peers for their status: %w", c.failure(others))
	}
	best := slices.MaxFunc(answered, func(a, b *reply) int {
		return cmp.Or(cmp.Compare(a.Status.ElectionEpoch, b.Status.ElectionEpoch), cmp.Compare(a.Status.reachable(), b.Status.reachable()))
	})
	return *best.Status, nil
}

func (s *Status) reachable() (n int) {
	for _, m := range s.Members {
		if m.Role != RoleUnreachable {
			n++
		}
	}
	return n
}

// AcceptLoss ends an election in which no member is known to have every acknowledged write. Of a majority, the member
// with the most data becomes the primary. The others' further writes are lost when they follow it.
func (c Cluster) AcceptLoss(ctx context.Context) (Status, error) {
	coordinator, others := c.callAll(ctx, acceptLoss, func(r *reply) bool { return r.Status != nil })
	if coordinator != nil {
		_ = coordinator.conn.Close()
		return *coordinator.Status, nil
	}
	for _, r := range others {
		if r.Error != "" && r.Error != errNotCoordinator.Error() {
			return Status{}, r.err
		}
	}
	return Status{}, fmt.Errorf("an election needs most of the members, with their data directories: %w", c.failure(others))
}
