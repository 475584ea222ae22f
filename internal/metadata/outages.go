package metadata

import (
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// A broker's silence shows that it is dead only if Redis would have taken its heartbeats. Errors do not reveal every
// outage: a request can wait for a failover and then succeed, and a primary that is cut off takes the writes of one
// broker. So any gap between this broker's own confirmed heartbeats counts as an outage, as does the time before its
// first one on each server. See docs/adr/placement.md.

const (
	// excusedOutages is how many outages can excuse one silence. Without a limit, a Redis that keeps stalling would
	// keep a dead broker's partitions from moving.
	excusedOutages = 3
	// longestUnseenOutage is the longest silence that a starting broker attributes to an outage before its start.
	longestUnseenOutage = time.Hour
)

// outages tracks when Redis took heartbeats.
type outages struct {
	maxGap time.Duration // a longer time without a confirmed heartbeat is an outage

	writable time.Time // when the last confirmed heartbeat was sent
	ended    time.Time // when the last outage ended
	count    int       // of those that have ended

	server      redisconn.Identity // the one that holds the heartbeats
	serverSince time.Time
}

// noteServer begins an outage if the server is new to this process, since others may take longer to find it.
func (o *outages) noteServer(server redisconn.Identity, now time.Time) {
	if server != o.server {
		o.server = server
		o.serverSince = now
	}
}

// noteHeartbeat takes in a heartbeat of this broker that is known to have reached the majority's Redis.
func (o *outages) noteHeartbeat(sentAt, confirmedAt time.Time) {
	if !sentAt.After(o.writable) {
		return
	}

	if o.ongoing(confirmedAt) {
		o.ended = confirmedAt
		o.count++
	}
	o.writable = sentAt
}

func (o *outages) ongoing(now time.Time) bool {
	gap := now.Sub(o.writable) > o.maxGap && now.Sub(o.ended) > o.maxGap
	return gap || o.ended.Before(o.serverSince)
}

// excuse reports whether an outage may be why a heartbeat has not been renewed. Brokers get the time grace to reconnect,
// or the first to do so would take all partitions.
func (o *outages) excuse(beat heartbeat, now time.Time, grace time.Duration) bool {
	// If this broker's heartbeats ended at about the same time, it may be the one that is cut off.
	if o.writable.Sub(beat.local) <= grace || o.ongoing(now) {
		return true
	}

	reconnecting := now.Sub(o.ended) <= grace
	return reconnecting && o.count-beat.outagesBefore <= excusedOutages
}

// diedEarlier reports whether a broker that this process sees for the first time needs no time to reconnect. Otherwise
// each start would send clients to brokers that the others have given up.
func (r reading) diedEarlier(n Node, stale time.Duration) bool {
	if r.age(n) > max(longestUnseenOutage, stale) {
		return true
	}

	return slices.ContainsFunc(r.entries, func(witness registration) bool {
		aboutThisSilence := witness.SeenMs-n.SeenMs > stale.Milliseconds()
		return aboutThisSilence && slices.Contains(witness.Dead, n.ID)
	})
}

// missedUpgrade reports whether a silent broker is too old for the storage format. The upgrade has taken it for dead,
// so no outage may bring clients back to it.
func (r reading) missedUpgrade(n Node, stale time.Duration) bool {
	usesNewer := func(other registration) bool { return other.Format > n.MaxFormat }
	return r.age(n) > stale && slices.ContainsFunc(r.entries, usesNewer)
}

// deadBrokers returns the ids for this broker's registration.Dead.
func (c *Cluster) deadBrokers() (ids []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for id, beat := range c.members.beats {
		if beat.dead && id != c.self.ID {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
