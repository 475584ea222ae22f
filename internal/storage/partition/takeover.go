package partition

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// lostLogWait is the minimum timeout for the remote tier once Redis is known to have lost the log, since the
	// partition is unavailable without its response.
	lostLogWait = 2 * time.Second
	// filesWait bounds the check of a table's files, which may have to list a large folder.
	filesWait = time.Minute
	// loadAttempts bounds how often loading starts over because a segment was sealed meanwhile.
	loadAttempts = 3
)

// errReplaced means that the token was replaced before its state was loaded.
var errReplaced = errors.New("another fence replaced this one")

// errTableUnchecked means that a partition waits for the remote tier, because Redis may have lost records whose offsets
// must not be reused.
var errTableUnchecked = errors.New("the log cannot be compared with its table")

// takeover is the I/O of one fence: connect, ask the remote tier if Redis may have lost records, fence, and load the
// stored state. The steps run one after the other, without the partition's lock, and end in onFenced or onFenceFailed.
type takeover struct {
	*scope
	partition *Partition
	conn      redisio.Conn
	request   redisstream.FenceRequest
	remoteErr error // why the remote tier did not respond

	result     redisstream.FenceResult
	successive bool         // the previous term was this process's, on the same server
	stored     *storedState // nil if the state in memory is still valid
}

func startTakeover(p *Partition, request redisstream.FenceRequest) {
	t := &takeover{scope: p.scope, partition: p, request: request}
	p.env.localStore.Acquire(p.keys.Stream, t.onConnected)
}

func (t *takeover) onConnected(c redisio.Conn, err error) {
	if err != nil {
		t.partition.onFenceFailed(err)
		return
	}

	// A new Redis server may be an old snapshot. Its topics are held until it has been compared with the object store,
	// because records that were accepted before then could go to a topic that has since been deleted.
	last := t.partition.status()
	if last.server != c.Identity() && t.env.topics.Held(t.ref) {
		t.partition.onFenceFailed(errHeld)
		return
	}

	t.conn = c
	q := &t.request
	q.LastEpoch = last.LeaderEpoch
	q.Tiered = t.env.topics.Tiered(t.ref)
	q.LargeEntries = t.partition.queue.appender.HasLargeEntries()
	q.MinEnd = last.minEnd()
	q.NewEpoch = last.ledOnOther(c.Identity())
	q.UnusedEpoch = t.env.usedEpochs.unusedOn(c.Identity())
	q.MayBeForgotten = t.env.mayBeForgotten(t.ref, c.Identity())

	// Only a server on which this process has not led yet needs to be compared with the table.
	if t.env.remote == nil || last.server == c.Identity() {
		t.fence()
		return
	}
	go t.askRemoteAndFence()
}

// askRemoteAndFence reads the remote tier's end offset and then fences. If Redis lost records that the remote tier has,
// the log must continue after them, or their offsets would be reused. Without a response the log continues at Redis's
// end offset only if mayTrustRedis, and if the fence finds no loss.
func (t *takeover) askRemoteAndFence() {
	wait := t.env.RemoteEndWait
	if t.partition.status().logLost {
		wait = max(wait, lostLogWait)
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	held, err := t.env.remote.Describe(ctx, t.ref)
	cancel()
	if err != nil && !t.mayTrustRedis() {
		t.partition.onFenceFailed(fmt.Errorf("%w: %w: %w", ErrRemoteUnavailable, errTableUnchecked, err))
		return
	}
	t.request.Remote = held
	t.request.DoubtFiles = true
	t.request.RemoteChecked = err == nil
	t.remoteErr = err
	remoteKnowsLog := held != nil && (held.End > 0 || len(held.Epochs) > 0)
	remoteMayKnowLog := err != nil && t.request.Tiered
	if remoteKnowsLog || remoteMayKnowLog {
		t.request.NewEpoch = true // an epoch that the remote tier knows must not be reused for other records
	}
	t.fence()
}

// mayTrustRedis reports whether a loss can be ruled out without the remote tier. It does not rely on Redis's word that
// nothing was copied yet, because Redis may have forgotten the first copy too.
func (t *takeover) mayTrustRedis() bool {
	// The rows that lost records have superseded are gone, so a compacted table could not be cut back.
	if t.request.Tiered && t.env.topics.Compacted(t.ref) {
		return false
	}

	knowsEnd := t.partition.status().server != redisio.Identity{} // The fence compares that end with Redis's.
	createdOnThisRedis := !t.request.MayBeForgotten
	return knowsEnd || createdOnThisRedis || t.env.notRewound(t.keys.Stream)
}

// checkFilesAndFence fences a log that is shorter than its table, which makes Redis drop its records. If a file copy has
// left the table without their files, Redis has the only copy, and the partition waits for a repair.
func (t *takeover) checkFilesAndFence() {
	ctx, cancel := context.WithTimeout(context.Background(), filesWait)
	defer cancel()

	status, err := t.env.localStore.ReadStatus(ctx, t.keys)
	end := redisstream.EndOffset(status.LastSeq)
	if err == nil && status.LocalStart < end {
		err = t.env.remote.CheckFiles(ctx, t.ref, status.LocalStart, end)
	}
	if err != nil {
		t.partition.onFenceFailed(fmt.Errorf("%w: %w: %w", ErrRemoteUnavailable, redisstream.ErrLogLost, err))
		return
	}

	t.request.DoubtFiles = false
	t.fence()
}

func (t *takeover) fence() {
	t.env.takeovers.acquire(t.conn, func() bool {
		if t.partition.cancelUnneededFence() {
			return false
		}
		t.expectReply(t.conn)
		redisstream.Fence(t.conn, t.keys, t.request, t.onReply)
		return true
	})
}

// finish reports the result of fence, and lets the next takeover begin.
func (t *takeover) finish(err error) {
	if err != nil {
		t.partition.onFenceFailed(err)
	} else {
		t.partition.onFenced(t)
	}
	t.env.takeovers.release(t.conn)
}

func (t *takeover) expectReply(c redisio.Conn) {
	t.partition.mu.Lock()
	defer t.partition.mu.Unlock()
	t.partition.leader.expectReply(c)
}

func (t *takeover) onReply(f redisstream.FenceResult, err error) {
	switch {
	case err == nil:
		t.accept(f)
	case errors.Is(err, redisstream.ErrFilesUnchecked):
		t.expectReply(nil)
		t.env.takeovers.release(t.conn)
		go t.checkFilesAndFence()
	case !errors.Is(err, redisstream.ErrLogLost):
		t.finish(err)
	case t.env.remote == nil:
		t.finish(fmt.Errorf("%w: %w, and this broker has no remote tier to check", ErrRemote, err))
	case t.remoteErr != nil:
		t.finish(fmt.Errorf("%w: %w: %w", ErrRemoteUnavailable, err, t.remoteErr))
	default:
		t.expectReply(nil)
		t.env.takeovers.release(t.conn)
		t.request.NewEpoch = true
		go t.askRemoteAndFence()
	}
}

// accept records a successful fence, and loads the stored state unless the one in memory is still valid.
func (t *takeover) accept(f redisstream.FenceResult) {
	if t.remoteErr != nil {
		t.logger.Warn("the remote tier does not respond: the log continues at Redis's end offset", "err", t.remoteErr)
	}
	t.env.usedEpochs.add(f.Epoch)

	p := t.partition
	var fx effects
	p.mu.Lock()
	// intact means that the previous term was this process's and its whole log is here, as after a slot migration.
	intact := f.SameOwner && f.OldToken == p.leader.term.token && !f.EndMismatch && !f.Restored &&
		redisstream.EndOffset(f.LastSeq) == p.log.logEnd
	sameServer, successive := p.leader.acceptToken(t.request.Token, t.conn.Identity(), f)
	p.queue.decide(f.Landed, sameServer, successive)

	// Acknowledgements that wait for the replicas fail now. If loading fails, the next fence finds this process's own
	// token, and cannot tell that the log had changed hands.
	if !successive && !intact {
		p.replication.fail(fmt.Errorf("%w: another broker or Redis server took over", ErrNotEnoughReplicasAfter), &fx)
	}

	// The previous leader may have reported any end up to this one, and clients must not see the end move back.
	if end := redisstream.EndOffset(f.LastSeq); !f.SameOwner || end < p.log.inherited {
		p.log.inherited = end
	}

	// The producers' sequences in memory are right only if nobody else has changed the log since this process's last
	// term. With outdated ones, the partition would store a retry twice or refuse a valid batch. Found is below
	// Reserved if Redis has lost records that were acknowledged.
	sameEpoch := f.Epoch == p.leader.term.epoch
	valid := successive && sameEpoch && p.log.known && !f.EndMismatch && f.Found >= f.Reserved
	p.mu.Unlock()
	p.run(&fx)

	t.result, t.successive = f, successive
	if valid {
		t.finish(nil)
		return
	}
	t.load(loadAttempts)
}

// load reads the registry, the leader epochs, the producers and the time index.
func (t *takeover) load(attempts int) {
	redisstream.ReadRegistry(t.conn, t.keys, func(registry redisstream.PartitionStatus, err error) {
		if err != nil {
			t.finish(err)
			return
		}
		t.stored = &storedState{registry: &registry, producers: newStoredProducers()}
		redisstream.ScanState(t.conn, t.keys, t.request.Token, registry, t.onField, func(err error) {
			switch {
			case errors.Is(err, redisstream.ErrRolled) && attempts > 1:
				t.load(attempts - 1)
			case err != nil:
				t.finish(err)
			case !t.stored.present:
				t.finish(errReplaced)
			case t.stored.producers.txns.err != nil:
				t.finish(t.stored.producers.txns.err)
			default:
				t.finish(nil)
			}
		})
	})
}

func (t *takeover) onField(name, value string) {
	if err := t.stored.decode(name, value); err != nil {
		t.logger.Error("stored partition state cannot be read", "err", err)
	}
}

// report counts a completed takeover and logs what it repaired.
func (t *takeover) report() {
	t.env.observer.Fenced("ok")
	found, end := t.result.FoundID, redisstream.EndOffset(t.result.LastSeq)
	if t.result.Restored {
		t.logger.Warn("redis lost the end of the log: it continues after the last record in the remote tier",
			"found", found, "next_offset", end)
	}
	if t.result.EndMismatch {
		t.logger.Error("the stream does not end at the leader's last append: another client wrote to it or deleted it",
			"found", found, "next_offset", end)
	}
}

// field is a field of the state hash, which appends write together with their records.
type field = redisstream.Field

const (
	expiryField = "exp"  // written by every fence
	highField   = "high" // the high watermark before the last append, if replicas are awaited
)

// storedState is a partition's state as loaded from Redis.
type storedState struct {
	present   bool // the state hash existed, so no later fence has renamed it
	registry  *redisstream.PartitionStatus
	producers storedProducers
	intervals []interval
	tail      timeIndex
	high      int64
	sizes     string
}

func (s *storedState) decode(name, value string) (err error) {
	switch {
	case name == expiryField:
		s.present = true
	case name == highField:
		s.high, err = strconv.ParseInt(value, 10, 64)
	case name == redisstream.SizesField:
		s.sizes = value
	case name == tailField:
		s.tail, err = decodeTail(value)
	case strings.HasPrefix(name, timesPrefix):
		var e interval
		e, err = decodeInterval(name, value)
		if err == nil {
			s.intervals = append(s.intervals, e)
		}
	default:
		err = s.producers.decode(name, value)
	}
	return err
}
