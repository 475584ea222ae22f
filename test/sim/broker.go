package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// broker runs the production partition code on a simulated connection and clock.
type broker struct {
	w           *world
	name        string
	conn        *conn
	clock       time.Duration
	pace        float64               // speed of its clock, relative to Redis's
	incarnation int                   // the newest topic incarnation that it knows
	moved       bool                  // it believes that the partition is placed elsewhere
	issued      map[issuedOffset]bool // the offsets that it has acknowledged for new records
	*partition.Manager
	partition.NopObserver
}

func newBroker(w *world, i int) *broker {
	b := &broker{w: w, name: fmt.Sprintf("%d/boot", i), pace: 0.5 + w.rnd.Float64()}
	b.issued = map[issuedOffset]bool{}
	s := partition.NewSettings(config.Defaults())
	s.Owner, s.Lease, s.ProduceTimeout = b.name, leaseMs*time.Millisecond, 0
	s.RequestTimeout = time.Hour // the simulation decides when connections time out
	d := partition.Dependencies{
		LocalStore: localStore{w.reads, b}, Replicas: replicas{w}, L0: &w.store, Observer: b, Log: w.log,
		Cluster: cluster{b: b},
		Clock: &partition.Clock{
			Now: func() time.Duration { return b.clock }, RedisTime: timePlaceholder, Token: w.nextToken,
		},
	}
	if w.opt.Replicas {
		d.Topics = partition.UniformTopics{InSyncReplicas: 2}
	}
	b.Manager = partition.NewManager(s, d)
	return b
}

type issuedOffset struct {
	ref    partition.Ref
	offset int64
}

// Append checks that the broker acknowledges no offset for two records, whatever Redis loses.
func (b *broker) Append(ref partition.Ref, records *batch.Batch, opt partition.AppendOptions, done func(partition.Appended, error)) {
	count := int64(records.Count)
	b.Manager.Append(ref, records, opt, func(a partition.Appended, err error) {
		for i := int64(0); err == nil && !a.Duplicate && i < count; i++ {
			at := issuedOffset{ref, a.BaseOffset + i}
			if b.issued[at] {
				b.w.violation("a broker acknowledged an offset twice")
			}
			b.issued[at] = true
		}
		done(a, err)
	})
}

// cluster is a broker's view of the others.
type cluster struct {
	partition.Standalone
	b *broker
}

// OwnerDead is wrong at random if the run forces takeovers.
func (c cluster) OwnerDead(string) bool { return c.b.w.opt.Force && c.b.w.chance(0.3) }

func (c cluster) Placement(partition.Ref) error {
	if c.b.moved {
		return partition.ErrNotLeader
	}
	return nil
}

func (w *world) nextToken() string {
	w.tokens++
	return fmt.Sprintf("token%d", w.tokens)
}

// advance advances the broker's clock by ms, scaled by its pace.
func (b *broker) advance(ms uint64) {
	b.clock += time.Duration(float64(ms) * b.pace * float64(time.Millisecond))
}

// timeOut simulates a timeout: the broker abandons its connection, whose queued requests may still arrive.
func (b *broker) timeOut() {
	if b.conn != nil && !b.conn.dead {
		b.conn.Close(context.DeadlineExceeded)
	}
}

// ref returns the topic incarnation that the broker knows.
func (b *broker) ref() partition.Ref { return b.w.incarnations[b.incarnation] }

// localStore is a broker's Redis client: writes use the simulated connection, and reads run immediately.
type localStore struct {
	*redisstream.Store
	b *broker
}

func (s localStore) Acquire(_ string, done func(redisio.Conn, error)) {
	b := s.b
	if b.conn == nil || b.conn.dead {
		b.conn = &conn{w: b.w, identity: b.w.identity}
		b.w.conns = append(b.w.conns, b.conn)
	}
	done(b.conn, nil)
}

func (s localStore) Identity() redisio.Identity { return s.b.w.identity }

func (s localStore) IdentityOf(string) redisio.Identity { return s.Identity() }

// AssignEpochs runs immediately, at the simulated time.
func (s localStore) AssignEpochs(ctx context.Context, requests []redisstream.EpochRequest) ([]int32, error) {
	for i := range requests {
		requests[i].NowMs = s.b.w.redisMs
	}
	return s.Store.AssignEpochs(ctx, requests)
}

// Delete runs immediately, regardless of the caller's deadline.
func (s localStore) Delete(_ context.Context, keys redisstream.Keys, topicID string) error {
	if w := s.b.w; w.opt.Without == RuleEarlier {
		if stored := w.redis.do("HGET", keys.Leader, "topic"); !stored.Null && stored.Str < topicID {
			return nil
		}
	}
	return s.Store.Delete(context.Background(), keys, topicID)
}

// The broker's observer: metrics are not simulated.

func (b *broker) Lost(loss partition.Loss) { b.w.gaps = append(b.w.gaps, loss) }

// replicas simulates replica acknowledgements, which arrive at a random later step.
type replicas struct{ w *world }

// confirmation is a pending request for replica acknowledgement.
type confirmation struct {
	identity redisio.Identity
	end      int64
	done     func(error)
}

func (r replicas) Awaited(string) bool { return r.w.opt.Replicas }

func (r replicas) Admit(redisio.Identity, int) error {
	if r.w.opt.Replicas && r.w.rnd.Float64() >= 0.95 {
		return redisio.ErrReplicasBehind
	}
	return nil
}

func (r replicas) Confirm(id redisio.Identity, _ int, done func(error)) {
	end := int64(0)
	if last, err := redisstream.ParseID(r.w.lastID()); err == nil {
		end = redisstream.EndOffset(last.Seq)
	}
	r.w.confirmations = append(r.w.confirmations, confirmation{id, end, done})
}

// confirm completes the oldest pending request, and reports whether there was one.
func (w *world) confirm() bool {
	if len(w.confirmations) == 0 {
		return false
	}
	q := w.confirmations[0]
	w.confirmations = w.confirmations[1:]
	if q.identity != w.identity || w.chance(0.2) {
		q.done(redisio.ErrReplicasBehind)
		return true
	}
	w.confirmed = max(w.confirmed, q.end)
	q.done(nil)
	return true
}
