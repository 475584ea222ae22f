// Package leases divides the buckets of topics among the storage workers, through one hash in Redis.
package leases

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

//go:embed scripts/lease.lua
var leaseLua string

//go:embed scripts/restore_lease.lua
var restoreLeaseLua string

var (
	leaseScript        = redisio.NewScript(leaseLua)
	restoreLeaseScript = redisio.NewScript(restoreLeaseLua)
)

// ErrLost means that another worker has taken the lease.
var ErrLost = errors.New("the worker's lease was lost")

// Key returns the key of the hash of all leases.
func Key(namespace string) string { return namespace + ":storage:worker" }

// MailboxPrefix returns the key of a worker's mailbox without the worker's name.
func MailboxPrefix(namespace string) string { return namespace + ":storage:mailbox:" }

// Request is the heartbeat of a storage worker.
type Request struct {
	Key      string // the hash of all leases; a standby on another shard replaces it while its shard is down
	Owner    string // unique to this start of the process
	LengthMs int64  // 0 gives all buckets back
	// Held has an element for every bucket: the fencing number to renew, or 0.
	Held []int64
	// Highest is the highest fencing number that the owner has ever held. The hash may not know it.
	Highest int64
	// Gone reports whether another owner's process is provably dead, so that its lease need not be waited for. It may
	// be nil.
	Gone func(owner string) bool
	// Failure is why the worker keeps failing, stored for `korvet redis check`. Empty clears it.
	Failure string
}

// Store keeps the leases in Redis. It is safe for concurrent use.
type Store struct {
	Client *redisio.Client
	// Replicas, if set, keeps a worker from taking buckets on a primary that is cut off. Its new fencing numbers would
	// lock the other workers out of their tables.
	Replicas *redisio.Replicas
}

// Lease registers a worker and takes, renews or frees buckets until it has its share. It works with Redis full. It
// returns the fencing number of each bucket, or 0 for buckets that other workers hold. A newly taken bucket gets a
// number above all earlier ones.
//
// It returns a *redisstream.HeldError if other workers hold all buckets, and ErrLost if the worker has been replaced
// and must retry with no buckets held.
func (s Store) Lease(ctx context.Context, q Request) (fences []int64, err error) {
	before := q.Held
	reply, err := s.lease(ctx, q, "")
	for _, other := range reply.others {
		if err == nil && q.LengthMs > 0 && q.Gone != nil && q.Gone(other) {
			q.Held = reply.fences
			reply, err = s.lease(ctx, q, other)
		}
	}
	if err == nil && q.LengthMs > 0 && slices.Max(reply.fences) == 0 {
		return nil, &reply.held
	}
	if err == nil && s.Replicas != nil && tookBuckets(before, reply.fences) {
		if err := s.Replicas.ConfirmMajority(ctx, s.Client.KeyOrStandby(q.Key)); err != nil {
			return nil, fmt.Errorf("confirm lease: %w", err)
		}
	}
	return reply.fences, err
}

func tookBuckets(before, after []int64) bool {
	for i, fence := range after {
		if fence != 0 && fence != before[i] {
			return true
		}
	}
	return false
}

type leaseReply struct {
	held   redisstream.HeldError
	fences []int64
	others []string
}

func (s Store) lease(ctx context.Context, q Request, dead string) (leaseReply, error) {
	args := []string{q.Owner, redisio.Decimal(q.LengthMs), dead, q.Failure, redisio.Decimal(q.Highest)}
	for _, fence := range q.Held {
		args = append(args, redisio.Decimal(fence))
	}
	v, err := s.Client.RunScript(ctx, leaseScript, []string{s.Client.KeyOrStandby(q.Key)}, args)
	if err != nil {
		return leaseReply{}, redisio.WrapError("lease", err)
	}
	return parseLease(v, len(q.Held))
}

func parseLease(v resp.Value, buckets int) (r leaseReply, err error) {
	e := v.Elems
	if len(e) == 2 && e[0].Str == "LOST" {
		return r, fmt.Errorf("%w to %q", ErrLost, e[1].Str)
	}
	if len(e) != 6 || len(e[4].Elems) > buckets {
		return r, redisio.WrapError("lease", nil)
	}
	var p redisio.NumberParser
	r.held = redisstream.HeldError{Owner: e[1].Str, Expiry: p.Uint(e[2]), Now: p.Uint(e[3])}
	r.fences = make([]int64, buckets)
	for i, fence := range e[4].Elems {
		r.fences[i] = int64(p.Uint(fence))
	}
	for _, other := range e[5].Elems {
		r.others = append(r.others, other.Str)
	}
	return r, p.Err
}

// RestoreLease ensures that the next fencing number in the lease hash at key is above fence, which a table has seen.
func (s Store) RestoreLease(ctx context.Context, key string, fence int64) error {
	v, err := s.Client.RunScript(ctx, restoreLeaseScript, []string{key}, []string{redisio.Decimal(fence)})
	if err == nil {
		err = v.Err()
	}
	if err != nil {
		return redisio.WrapError("restore the worker's fence", err)
	}
	return nil
}
