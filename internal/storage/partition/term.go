package partition

import (
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// maxTermAge is how long a term is used before a new fence reads Redis's time again, since clocks drift apart.
const maxTermAge = time.Minute

// term is the right to append that one fence granted. Times in ms are on Redis's clock.
type term struct {
	conn     redisio.Conn
	token    string
	identity redisio.Identity
	epoch    int32
	layout   record.Layout // that the fence marked the partition for

	floor  uint64 // append times must be above this
	expiry uint64 // and below this, the end of the lease
	lastMs uint64 // append time of the last accepted append

	beganMs  uint64
	began    time.Duration // the same moment on the local clock
	arrivals uint64        // batches that had arrived when the fence began
}

// redisNow estimates Redis's time.
func (t *term) redisNow(now time.Duration) uint64 {
	return t.beganMs + uint64(max(0, now-t.began)/time.Millisecond)
}

// nextMs returns the append time for the next append. It is the first half of each entry's id, and Redis rejects an id
// that does not rise, so it never falls, even if a clock does.
func (t *term) nextMs(now time.Duration) uint64 { return max(t.redisNow(now), t.floor+1, t.lastMs) }

// leased reports whether the next append time is below the lease's expiry. A successor raises the floor to that expiry,
// so Redis rejects every append of this term from then on, however long it was delayed. The argument compares numbers
// in ids, and holds even if redisNow is wrong.
func (t *term) leased(now time.Duration) bool { return t.nextMs(now) < t.expiry }

// writable reports whether an append sent now would be within the term.
func (t *term) writable(now time.Duration) bool {
	return t.conn.Alive() && t.leased(now) && now-t.began < maxTermAge
}

// newAppend starts an append at offset base. Each append also asks to renew the lease.
func (t *term) newAppend(base int64, now, lease time.Duration) redisstream.Append {
	return redisstream.Append{
		Token: t.token, Ms: t.nextMs(now), Base: base,
		Expiry: max(t.expiry, t.redisNow(now)+uint64(lease/time.Millisecond)),
	}
}

// renew extends the lease to the expiry that an accepted append requested.
func (t *term) renew(a *redisstream.Append) { t.expiry = max(t.expiry, a.Expiry) }

// committed keeps later append times from falling below that of an append in the log.
func (t *term) committed(a *redisstream.Append) { t.lastMs = max(t.lastMs, a.Ms) }

// leaseRelease ends a term's lease early.
type leaseRelease struct {
	conn      redisio.Conn
	token     string
	maxSentMs uint64
}

func (r *leaseRelease) send(keys redisstream.Keys, done func(bool, error)) {
	redisstream.Release(r.conn, keys, r.token, r.maxSentMs, done)
}
