package partition

import (
	"errors"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// phase is the state of this broker's leadership of a partition.
type phase int

const (
	standby phase = iota // a fence must precede the next append
	fencing              // a fence is in progress
	leading              // appends are allowed while the term is writable
	closed               // the topic is deleted, or the broker is stopping
)

const (
	// fenceRetry is the pause after a fence that failed for a transient reason.
	fenceRetry = 10 * time.Millisecond
	// shortLease is the longest remaining lease of another broker that batches wait for. A released lease ends within a
	// few ms.
	shortLease = 20 * time.Millisecond
	// releasePoll is how often requests check whether another broker has released its lease early.
	releasePoll = 200 * time.Millisecond
	// maxLeaseWaits bounds, in lease durations on the local clock, the wait for a lease that is not being renewed. If
	// Redis's clock was set back it could run for hours. One duration is too few: each forced takeover moves the expiry
	// ahead by one.
	maxLeaseWaits = 4
	// retiredStateDelay is how long after a token was replaced its state hash is deleted again.
	retiredStateDelay = time.Minute
)

// leadership decides when this broker may append and when it must fence. It is guarded by Partition.mu.
type leadership struct {
	*scope
	phase     phase
	closeErr  error // why the phase is closed
	term      term
	attempt   fenceAttempt
	maxSentMs uint64        // largest append time ever sent; the next fence's floor lies above it
	layout    record.Layout // highest of any batch so far; a fence must mark the partition for it

	wanted     bool          // a reader wants this broker to lead, so that reads need not ask Redis for the log end
	retryAt    time.Duration // no fence before this
	refusal    error         // batches fail with this until retryAt; if nil, they wait
	logLost    bool          // Redis lost the log's end, and the remote tier has not responded yet
	otherLease heldLease
	retired    []retiredToken // oldest first
}

// fenceAttempt is the fence in progress.
type fenceAttempt struct {
	conn     redisio.Conn // nil while nothing is expected from Redis
	sentAt   time.Duration
	arrivals uint64
	layout   record.Layout
}

// heldLease is another owner's lease that this broker is waiting for.
type heldLease struct {
	owner  string
	expiry uint64
	since  time.Duration
}

// retiredToken is a replaced token. A late append can re-create its state hash.
type retiredToken struct {
	token string
	since time.Duration
}

func (l *leadership) mayWrite(now time.Duration) bool {
	return l.phase == leading && l.term.writable(now) && l.term.layout >= l.layout
}

// current reports whether this broker leads on the Redis server that is in use now.
func (l *leadership) current() bool {
	if l.phase != leading {
		return false
	}
	if l.term.identity.Hidden() {
		return l.term.conn.Alive()
	}
	return l.term.identity == l.env.localStore.IdentityOf(l.keys.Stream)
}

// holds reports whether the term of a token is still running.
func (l *leadership) holds(token string) bool { return l.phase == leading && l.term.token == token }

// outdatedBy reports whether clients have been told that this broker serves a later epoch than its term's.
func (l *leadership) outdatedBy(a redisstream.Assignment) bool {
	return a.Epoch > l.term.epoch && a.IsFor(l.env.Owner, l.term.identity)
}

// needsTerm reports whether to fence although there is nothing to append.
func (l *leadership) needsTerm(acksWaiting bool) bool {
	// A replaced Redis server confirms nothing. Only a fence on its successor decides the batches that wait for that.
	if l.phase == leading {
		return acksWaiting && !l.current()
	}
	return l.phase == standby && (l.wanted || acksWaiting)
}

// recordSent records an append's time before it is sent, regardless of its outcome.
func (l *leadership) recordSent(ms uint64) { l.maxSentMs = max(l.maxSentMs, ms) }

// beginFence enters the fencing phase. arrivals counts the batches received so far.
func (l *leadership) beginFence(now time.Duration, arrivals uint64) *redisstream.FenceRequest {
	l.phase = fencing
	l.refusal = nil
	l.attempt = fenceAttempt{arrivals: arrivals, layout: l.layout}
	e := l.env
	var overdue string
	if now-l.otherLease.since >= maxLeaseWaits*e.Lease {
		overdue = l.otherLease.owner
	}
	return &redisstream.FenceRequest{
		Owner: e.Owner, Token: e.token(), TopicID: l.topicID, LeaseMs: e.Lease.Milliseconds(), Layout: l.layout,
		MaxSentMs: l.maxSentMs, MinLastSeq: redisstream.BeforeFirst, NowMs: e.redisTime,
		Clock: e.localStore.ClockOf(l.keys.Stream),
		// Forcing is always safe: an owner that is still alive is merely replaced.
		Force: func(owner string) bool { return owner == overdue || e.cluster.OwnerDead(owner) },
	}
}

// expectReply starts the fence's timeout on a connection; nil suspends it.
func (l *leadership) expectReply(c redisio.Conn) {
	l.attempt.conn, l.attempt.sentAt = c, l.env.now()
}

func (l *leadership) stalled(now, timeout time.Duration) bool {
	return l.phase == fencing && l.attempt.conn != nil && now-l.attempt.sentAt > timeout
}

// acceptToken records a successful fence at once, so that the next one recognises it even if loading the state fails.
// successive means that it replaced this process's own token on the same server.
func (l *leadership) acceptToken(
	token string, server redisio.Identity, f redisstream.FenceResult,
) (sameServer, successive bool) {
	sameServer = l.term.identity == server
	successive = sameServer && f.SameOwner && f.OldToken == l.term.token
	l.term.token, l.term.identity = token, server
	return sameServer, successive
}

// beginTerm enters the leading phase.
func (l *leadership) beginTerm(
	c redisio.Conn, token string, f redisstream.FenceResult, now time.Duration, fx *effects,
) {
	l.term = term{
		conn: c, token: token, identity: c.Identity(), epoch: f.Epoch, floor: f.Floor, expiry: f.Expiry,
		beganMs: f.Now, began: now, arrivals: l.attempt.arrivals, layout: l.attempt.layout,
	}
	if l.logLost {
		l.logger.Info("the remote tier responded: the partition is available again",
			"next_offset", redisstream.EndOffset(f.LastSeq))
	}
	l.phase = leading
	l.attempt = fenceAttempt{}
	l.otherLease = heldLease{}
	l.wanted = false
	l.logLost = false
	l.retryAt = 0
	for len(l.retired) > 0 && now-l.retired[0].since > retiredStateDelay {
		fx.staleTokens = append(fx.staleTokens, l.retired[0].token)
		l.retired = l.retired[1:]
	}
	if f.OldToken != "" {
		l.retired = append(l.retired, retiredToken{f.OldToken, now})
	}
}

// endTerm requires a fence before the next append.
func (l *leadership) endTerm() { l.phase = standby }

// abortFence leaves the fencing phase, to try again shortly, and returns the connection that was used.
func (l *leadership) abortFence(now time.Duration) redisio.Conn {
	conn := l.attempt.conn
	l.phase = standby
	l.attempt = fenceAttempt{}
	l.retryAt = now + fenceRetry
	return conn
}

// refuseUntil postpones the next fence. Batches fail with err until then.
func (l *leadership) refuseUntil(at time.Duration, err error) { l.retryAt, l.refusal = at, err }

// awaitLease postpones the next fence because another owner holds the lease, and reports whether batches are refused
// meanwhile. They wait instead if the lease is nearly over or belongs to an earlier process of this broker.
func (l *leadership) awaitLease(held *redisstream.HeldError, now time.Duration) (refuse bool) {
	if l.otherLease.owner != held.Owner || l.otherLease.expiry != held.Expiry {
		l.otherLease = heldLease{held.Owner, held.Expiry, now}
	}
	left := time.Duration(min(held.Expiry-held.Now, uint64(time.Hour.Milliseconds()))) * time.Millisecond
	left = min(left, max(l.otherLease.since+maxLeaseWaits*l.env.Lease-now, 0)) + time.Millisecond
	if left <= shortLease || brokerID(held.Owner) == brokerID(l.env.Owner) {
		l.retryAt = now + left
		return false
	}
	l.refuseUntil(now+min(left, releasePoll), classifyError(held))
	return true
}

func brokerID(owner string) string {
	id, _, _ := strings.Cut(owner, "/")
	return id
}

// awaitRemote refuses the partition until the remote tier responds. Fences are retried even if no client asks.
func (l *leadership) awaitRemote(err error, now time.Duration) {
	if !l.logLost {
		cause := "redis lost the log or its end"
		if errors.Is(err, errTableUnchecked) {
			cause = "redis may lack records that the table has"
		}
		outcome := "the remote tier does not respond: the partition is unavailable until it does"
		if errors.Is(err, ErrRemote) {
			outcome = "its table cannot be read: the partition is unavailable until it can"
		}
		l.logger.Error(cause+", and "+outcome, "error", err)
	}
	l.logLost, l.wanted = true, true
	l.refuseUntil(now+l.env.RemoteRetry, err)
}

// withdraw stops trying to lead.
func (l *leadership) withdraw() { l.wanted, l.logLost = false, false }

// release returns the request that ends the lease early, or nil if this broker does not lead.
func (l *leadership) release() *leaseRelease {
	if l.phase != leading {
		return nil
	}
	return &leaseRelease{l.term.conn, l.term.token, max(l.maxSentMs, l.term.floor)}
}

// close enters the final phase. It reports false if that has happened before.
func (l *leadership) close(err error) bool {
	if l.phase == closed {
		return false
	}
	l.phase, l.closeErr = closed, err
	return true
}

func (l *leadership) retiredTokens() (tokens []string) {
	for _, r := range l.retired {
		tokens = append(tokens, r.token)
	}
	return tokens
}
