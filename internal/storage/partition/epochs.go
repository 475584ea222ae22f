package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// A takeover waits for a request, but clients need its leader epoch first. So whoever needs the epoch assigns it in
// Redis, and the fence begins the assigned one. See docs/adr/leader-epochs.md.

const (
	// epochsWait bounds each wait of LeaderEpochs for Redis, because clients need metadata most when Redis is down.
	epochsWait = 500 * time.Millisecond
	// assignmentsPerPage bounds the assignments that an append may have to wait behind.
	assignmentsPerPage = 250
)

// LeaderEpoch returns the leader epoch if it is known without asking Redis, otherwise -1.
func (m *Manager) LeaderEpoch(ref Ref) int32 {
	if s := m.status(ref); s.known {
		return s.LeaderEpoch
	}
	return -1
}

// LeaderEpochs returns the epoch that each partition's leader serves, even if that broker has not taken over yet. It
// opens no partition. If no epoch can be assigned, the result is the newest stored one. If Redis does not respond, it
// is that of LeaderEpoch.
func (m *Manager) LeaderEpochs(ctx context.Context, refs []Ref) []int32 {
	epochs := make([]int32, len(refs))
	keys := make([]redisstream.Keys, len(refs))
	for i, ref := range refs {
		epochs[i] = m.LeaderEpoch(ref)
		keys[i] = redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition)
	}

	assigning := m.env.cluster.AssignsEpochs()
	missing := map[redisio.Identity][]*missingEpoch{}
	for i, stored := range m.readLeaders(ctx, keys) {
		if stored.Unknown {
			continue
		}
		owner := cmp.Or(m.env.cluster.PlacedOn(refs[i]), m.env.Owner)
		q := m.env.epochRequest(refs[i], keys[i], owner, m.status(refs[i]))
		epoch, ok := stored.EpochFor(&q)
		epochs[i] = epoch
		switch {
		case ok:
		case assigning:
			missing[q.Server] = append(missing[q.Server], &missingEpoch{q, &epochs[i]})
		case stored.AwaitsFence(): // the leader may serve a lower epoch, so clients must forget the assigned one
			epochs[i] = -1
		}
	}

	for _, list := range missing { // a shard that fails affects only its own partitions
		err := m.assignMissing(ctx, list)
		if err != nil {
			m.env.log.Debug("cannot assign leader epochs", "error", err)
		}
	}
	m.env.usedEpochs.add(epochs...)
	return epochs
}

// readLeaders returns the leaderships that could be read in time.
func (m *Manager) readLeaders(ctx context.Context, keys []redisstream.Keys) []redisstream.Leader {
	ctx, cancel := context.WithTimeout(ctx, epochsWait)
	defer cancel()
	leaders, err := m.env.localStore.Leaders(ctx, keys)
	if err != nil {
		m.env.log.Debug("cannot read leader epochs", "error", err)
	}
	return leaders
}

// missingEpoch is an epoch that has to be assigned, and the place for the result.
type missingEpoch struct {
	request redisstream.EpochRequest
	result  *int32
}

// assignMissing assigns epochs on one server, and stops at the first page that fails.
func (m *Manager) assignMissing(ctx context.Context, missing []*missingEpoch) error {
	err := m.confirmPrimary(ctx, &missing[0].request)
	if err != nil {
		return err
	}

	for page := range slices.Chunk(missing, assignmentsPerPage) {
		err = m.assignPage(ctx, page)
		if err != nil {
			return err
		}
	}
	return nil
}

// confirmPrimary fails unless the replicas still follow a request's server. A replaced primary would assign epochs
// above its successor's, and clients that learned them would ignore the real leader.
func (m *Manager) confirmPrimary(ctx context.Context, q *redisstream.EpochRequest) error {
	replicas := m.env.replicas
	if replicas == nil || !replicas.Awaited(q.Keys.Stream) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, epochsWait)
	defer cancel()
	_, err := redisio.Await(ctx, func(done func(struct{}, error)) {
		replicas.Confirm(q.Server, 1, func(err error) { done(struct{}{}, err) })
	})
	return err
}

func (m *Manager) assignPage(ctx context.Context, page []*missingEpoch) error {
	requests := make([]redisstream.EpochRequest, len(page))
	for i := range page {
		requests[i] = page[i].request
	}

	ctx, cancel := context.WithTimeout(ctx, epochsWait)
	defer cancel()
	epochs, err := m.env.localStore.AssignEpochs(ctx, requests)
	for i, epoch := range epochs {
		*page[i].result = max(*page[i].result, epoch)
	}
	return err
}

// epochBeforeTakeover returns the epoch for reads of a log that this broker does not lead yet: the one that
// LeaderEpochs names.
func (p *Partition) epochBeforeTakeover(ctx context.Context, stored redisstream.Leader) (int32, error) {
	q := p.env.epochRequest(p.ref, p.keys, p.env.Owner, p.status())
	epoch, ok := stored.EpochFor(&q)
	if !ok && p.env.cluster.AssignsEpochs() {
		assigned, err := p.env.localStore.AssignEpochs(ctx, []redisstream.EpochRequest{q})
		_, refused := errors.AsType[*redisio.RefusedError](err)
		if err != nil && !refused { // a Redis that refuses writes can still be read, and begins no new epoch
			return -1, fmt.Errorf("%w: %w", ErrNotLeader, err)
		}
		epoch = max(epoch, assigned[0])
	}

	p.env.usedEpochs.add(epoch)
	return epoch, nil
}

// epochRequest asks for an owner's epoch on the current server. last is the partition's status in this process.
func (e *env) epochRequest(ref Ref, keys redisstream.Keys, owner string, last status) redisstream.EpochRequest {
	server := e.localStore.IdentityOf(keys.Stream)
	q := redisstream.EpochRequest{
		Keys: keys, TopicID: ref.TopicID(), Owner: owner, Server: server, MinEpoch: last.LeaderEpoch,
		UnusedEpoch: e.usedEpochs.unusedOn(server), MayBeForgotten: e.mayBeForgotten(ref, server), NowMs: e.redisTime,
	}
	if last.ledOnOther(server) {
		q.MinEpoch++
	}
	return q
}

// mayBeForgotten reports whether a partition may have had a leader even if the server has no trace of one.
func (e *env) mayBeForgotten(ref Ref, server redisio.Identity) bool {
	if server.Hidden() {
		return e.cluster.MayBeForgotten(ref, "")
	}
	return e.cluster.MayBeForgotten(ref, e.servers())
}

// Servers identifies the Redis primaries that hold the logs now. A new topic records it for Cluster.MayBeForgotten.
func (m *Manager) Servers() string { return m.env.servers() }

func (e *env) servers() string { return redisstream.ServerMark("", e.localStore.Identity()) }
