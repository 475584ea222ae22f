package redisstream

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// assignedField is the field of the leader hash that holds an Assignment.
const assignedField = "assigned"

// Assignment is a partition's newest leader epoch, which only one process on one Redis server may begin. It is zero if
// there is none. See docs/adr/leader-epochs.md.
type Assignment struct {
	Epoch    int32
	assignee string
	topicID  string
}

// parseAssignment takes an invalid value for an absent one, as the scripts do.
func parseAssignment(value string) Assignment {
	number, rest, _ := strings.Cut(value, " ")
	assignee, topicID, complete := strings.Cut(rest, " ")
	epoch, err := strconv.ParseUint(number, 10, 31)
	if err != nil || !complete {
		return Assignment{}
	}
	return Assignment{Epoch: int32(epoch), assignee: assignee, topicID: topicID}
}

// of returns zero if the assignment belongs to another topic of the same name.
func (a Assignment) of(topicID string) Assignment {
	if a.topicID != topicID {
		return Assignment{}
	}
	return a
}

// IsFor reports whether the epoch was assigned to an owner on a server.
func (a Assignment) IsFor(owner string, server redisio.Identity) bool {
	return a.assignee == assignee(owner, server)
}

// assignee leaves a hidden identity out, because each process has invented its own.
func assignee(owner string, server redisio.Identity) string {
	if server.Hidden() {
		server = redisio.Identity{}
	}
	return ServerMark(owner, server)
}

// EpochRequest asks for the leader epoch in which an owner serves a partition on a server.
type EpochRequest struct {
	Keys    Keys
	TopicID string
	Owner   string
	Server  redisio.Identity
	// MinEpoch is the lowest epoch that the owner would serve.
	MinEpoch int32
	// UnusedEpoch and MayBeForgotten are as in FenceRequest.
	UnusedEpoch    int32
	MayBeForgotten bool
	NowMs          uint64 // overrides Redis's time unless 0
}

// EpochFor answers a request from the stored leadership. If ok is false, the owner needs AssignEpochs, and epoch is the
// newest of any owner.
func (l Leader) EpochFor(q *EpochRequest) (epoch int32, ok bool) {
	l.Assigned = l.Assigned.of(q.TopicID)
	if l.TopicID != q.TopicID {
		l = Leader{Assigned: l.Assigned}
	}
	if l == (Leader{}) {
		return 0, !q.MayBeForgotten && q.MinEpoch == 0
	}

	epoch = max(l.Epoch, l.Assigned.Epoch)
	begun := l.Owner == q.Owner && l.Assigned.Epoch == l.Epoch
	assigned := l.Assigned.IsFor(q.Owner, q.Server) && (begun || l.AwaitsFence())
	return epoch, assigned && epoch >= q.MinEpoch
}

// AwaitsFence reports whether an epoch has been assigned that no fence has begun.
func (l Leader) AwaitsFence() bool { return l.Assigned.Epoch > l.Epoch }

// AssignEpochs answers the requests, in order, and assigns a new epoch to each owner that has none. The owner's next
// fence begins that epoch. It works on a full Redis. An epoch is -1 if the topic has been deleted, or if its
// request failed; the first such error is returned with the other epochs.
func (s *Store) AssignEpochs(ctx context.Context, requests []EpochRequest) (epochs []int32, err error) {
	type reply struct {
		index int
		epoch int32
		err   error
	}
	replies := make(chan reply, len(requests))
	times := map[redisio.Conn]uint64{}
	epochs = make([]int32, len(requests))
	for i := range requests {
		epochs[i] = -1
		s.assignEpoch(ctx, &requests[i], times, func(epoch int32, err error) { replies <- reply{i, epoch, err} })
	}

	for range requests {
		select {
		case r := <-replies:
			epochs[r.index] = r.epoch
			err = cmp.Or(err, r.err)
		case <-ctx.Done():
			return epochs, fmt.Errorf("assign leader epoch: %w", context.Cause(ctx))
		}
	}
	if err != nil {
		return epochs, redisio.WrapError("assign leader epoch", err)
	}
	return epochs, nil
}

// assignEpoch sends one request, and calls done exactly once. times caches Redis's time for each connection.
func (s *Store) assignEpoch(
	ctx context.Context, q *EpochRequest, times map[redisio.Conn]uint64, done func(int32, error),
) {
	c, err := redisio.Await(ctx, func(done func(redisio.Conn, error)) { s.Acquire(q.Keys.Stream, done) })
	if err == nil && times[c] == 0 {
		redisio.CheckInstallation(c, q.Keys.Stream) // a flushed server must stay empty until it is recovered
		times[c], err = readTime(ctx, c, s.ClockOf(q.Keys.Stream))
	}
	if err != nil {
		done(-1, err)
		return
	}

	args := []string{
		q.TopicID, q.Owner, assignee(q.Owner, q.Server), strconv.Itoa(int(q.MinEpoch)),
		strconv.Itoa(int(q.UnusedEpoch)), strconv.FormatUint(cmp.Or(q.NowMs, times[c]), 10),
	}
	assignEpochScript.Run(c, []string{q.Keys.Leader}, args, func(v resp.Value, err error) {
		err = cmp.Or(err, v.Err())
		if err != nil {
			done(-1, err)
			return
		}
		done(int32(v.Int), nil)
	})
}

// readTime returns Redis's time in ms, without the jumps that the clock ignores.
func readTime(ctx context.Context, c redisio.Conn, clock *redisio.Clock) (uint64, error) {
	sent := clock.Now()
	v, err := redisio.Await(ctx, func(done func(resp.Value, error)) {
		redisio.Send(c, resp.AppendCommand(nil, "TIME"), done)
	})
	if err != nil {
		return 0, err
	}

	ms, err := redisio.ParseTime(v)
	if err != nil {
		return 0, err
	}
	return clock.Filter(ms, sent, clock.Now()), nil
}
