// Package sharestore keeps the delivery state of share groups in Redis, in one hash per partition. The hash lies in the
// partition's slot, so its writes are fenced by the partition's leader epoch, and it is deleted with the log.
//
// All writes succeed on a full Redis.
package sharestore

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

//go:embed scripts/claim.lua
var claimLua string

//go:embed scripts/write.lua
var writeLua string

//go:embed scripts/replace.lua
var replaceLua string

var (
	// ErrStale means that the leader epoch has ended, or that the state was claimed, reset or deleted by another caller.
	// Nothing was changed.
	ErrStale = fmt.Errorf("%w: the share group's state has to be loaded again", partition.ErrNotLeader)
	// ErrNoState means that the group has no state in the partition.
	ErrNoState = errors.New("the share group has no start offset")
	// ErrUnavailable means that Redis or its replicas did not confirm a command, which may have taken effect.
	ErrUnavailable = errors.New("the share group's state cannot be stored or read")
)

// readsAtOnce is how many partitions are read in one round trip.
const readsAtOnce = 500

// Store is the share state in one namespace of the Redis for messages. It is safe for concurrent use.
type Store struct {
	client                rueidis.Client
	namespace, owner      string
	timeout               time.Duration
	claim, write, replace *redisconn.Script
}

// New returns a store. owner is this process's name in partition leases, and timeout bounds each command.
func New(client rueidis.Client, namespace, owner string, timeout time.Duration) *Store {
	return &Store{
		client: client, namespace: namespace, owner: owner, timeout: timeout, claim: redisconn.NewScript(claimLua),
		write: redisconn.NewScript(writeLua), replace: redisconn.NewScript(replaceLua),
	}
}

// Claim is the right to write one group's state in one partition.
type Claim struct {
	keys []string
	args []string // the first arguments of claim.lua and write.lua
}

func (s *Store) keys(ref partition.Ref) []string {
	keys := redisstream.NewKeys(s.namespace, ref.Topic, ref.Partition)
	return []string{keys.Shares(), keys.Leader}
}

// Claim takes over a group's state in a partition that this process leads in leaderEpoch, and returns it. If there is
// none, it returns ErrNoState, or with create a Stored without a window.
func (s *Store) Claim(
	ctx context.Context, group string, ref partition.Ref, leaderEpoch int32, create bool,
) (Claim, delivery.Stored, error) {
	c := Claim{s.keys(ref), []string{ref.TopicID(), s.owner, strconv.Itoa(int(leaderEpoch)), group, rand.Text()}}
	flag := "0"
	if create {
		flag = "1"
	}
	reply, err := s.run(ctx, s.claim, c.keys, append(slices.Clip(c.args), flag))
	if err != nil || reply[1] == "" {
		return c, delivery.Stored{}, err
	}
	stored, err := delivery.Decode(reply[1])
	return c, stored, err
}

// Write stores an encoded window, and returns once it is as durable as a committed offset. version must not fall from
// one call to the next, so that a delayed write cannot replace a later one.
func (s *Store) Write(ctx context.Context, c Claim, version uint64, encoded string) error {
	return s.runDurably(ctx, s.write, c.keys, append(slices.Clip(c.args), strconv.FormatUint(version, 10), encoded))
}

// Replace sets a group's state in any partition, or deletes it if w is nil. The leader's claim ends.
func (s *Store) Replace(ctx context.Context, group string, ref partition.Ref, w *delivery.Window) error {
	encoded := ""
	if w != nil {
		encoded = w.Encode(delivery.NoLeaderEpoch)
	}
	return s.runDurably(ctx, s.replace, s.keys(ref), []string{ref.TopicID(), group, encoded})
}

// Restore is Replace, unless the group has readable state in the partition by now.
func (s *Store) Restore(ctx context.Context, group string, ref partition.Ref, w *delivery.Window) error {
	found := s.Read(ctx, group, []partition.Ref{ref})[0]
	if found.Err != nil && !errors.Is(found.Err, delivery.ErrCorrupt) {
		return found.Err
	}
	if found.Window != nil {
		return nil
	}

	args := []string{ref.TopicID(), group, w.Encode(delivery.NoLeaderEpoch), found.encoded}
	return s.runDurably(ctx, s.replace, s.keys(ref), args)
}

func (s *Store) runDurably(ctx context.Context, script *redisconn.Script, keys, args []string) error {
	err := redisconn.Durably(ctx, s.client, keys[0], func() error {
		_, err := s.run(ctx, script, keys, args)
		return err
	})
	if errors.Is(err, redisconn.ErrNotDurable) {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return err
}

func (s *Store) run(ctx context.Context, script *redisconn.Script, keys, args []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	reply, err := script.Exec(ctx, s.client, keys, args).AsStrSlice()
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case reply[0] == "STALE":
		return nil, ErrStale
	case reply[0] == "NONE":
		return nil, ErrNoState
	}
	return reply, nil
}

// State is the result of reading one partition. Its window is nil if the group has no state there, or with an error.
type State struct {
	delivery.Stored
	Err     error
	encoded string
}

// Read reads a group's state in partitions, without claiming it.
func (s *Store) Read(ctx context.Context, group string, refs []partition.Ref) []State {
	states := make([]State, 0, len(refs))
	for page := range slices.Chunk(refs, readsAtOnce) {
		commands := make([]rueidis.Completed, len(page))
		for i, ref := range page {
			commands[i] = s.client.B().Hmget().Key(s.keys(ref)[0]).Field("topic", "s:"+group).Build()
		}
		ctx, cancel := context.WithTimeout(ctx, s.timeout)
		for i, reply := range s.client.DoMulti(ctx, commands...) {
			states = append(states, stateOf(reply, page[i]))
		}
		cancel()
	}
	return states
}

func stateOf(reply rueidis.RedisResult, ref partition.Ref) (s State) {
	switch fields, err := reply.AsStrSlice(); {
	case err != nil:
		s.Err = fmt.Errorf("%w: %w", ErrUnavailable, err)
	case fields[0] == ref.TopicID() && fields[1] != "":
		s.encoded = fields[1]
		s.Stored, s.Err = delivery.Decode(fields[1])
	}
	return s
}
