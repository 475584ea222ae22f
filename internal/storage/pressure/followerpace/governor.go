// Package followerpace decides how fast a replicated cluster may be written while a follower catches up. The primary buffers
// the writes that the follower has not received, and drops the follower when that buffer is full. The package does no
// I/O and reads no clock; see docs/adr/memory-pressure.md.
package followerpace

import (
	"maps"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Decision is the outcome of one reading.
type Decision struct {
	// Rate is the bytes a second that all brokers together may write, or 0 for no limit.
	Rate float64
	// For lists the followers for which writes are slowed down.
	For []string
	// Unaided lists the followers that are catching up, but for which writes are no longer slowed down.
	Unaided []Unaided
}

// Unaided is a follower that must catch up without help.
type Unaided struct {
	Address string
	Reason  string
	Until   time.Time // an attempt that begins later is helped again
}

// Governor remembers the followers between readings. The zero value is ready. It is not safe for concurrent use.
type Governor struct {
	previous  redisconn.Feed
	followers map[string]*follower
}

// Observe takes the next reading of the primary. The zero Feed says that the primary cannot be read.
func (g *Governor) Observe(feed redisconn.Feed, now time.Time) Decision {
	if feed.ID != g.previous.ID {
		g.forgetPrimary()
	}
	listed := g.list(feed)

	var d Decision
	for _, address := range slices.Sorted(maps.Keys(g.followers)) {
		f := g.followers[address]
		replica, connected := listed[address]
		if !connected {
			f.disconnect(now)
			continue
		}

		f.observe(reading{Feed: feed, replica: replica, previousOffset: g.previous.Offset, now: now})
		d.add(address, f)
	}

	g.previous = feed
	return d
}

// forgetPrimary ends all attempts without counting them as failures of the followers.
func (g *Governor) forgetPrimary() {
	g.previous = redisconn.Feed{}
	for _, f := range g.followers {
		f.attempt = attempt{}
	}
}

// list returns the replicas for which the primary buffers writes, by address, and remembers new ones.
func (g *Governor) list(feed redisconn.Feed) map[string]redisconn.Replica {
	if g.followers == nil {
		g.followers = map[string]*follower{}
	}

	listed := map[string]redisconn.Replica{}
	for _, r := range feed.Replicas {
		waitsForItsTurn := !r.Online && !feed.Sending
		if waitsForItsTurn || feed.Limit == 0 {
			continue
		}

		listed[r.Address] = r
		if g.followers[r.Address] == nil {
			g.followers[r.Address] = &follower{}
		}
	}
	return listed
}

func (d *Decision) add(address string, f *follower) {
	switch f.help {
	case slowing:
		d.For = append(d.For, address)
		if d.Rate == 0 || f.rate < d.Rate {
			d.Rate = f.rate
		}
	case withheld:
		d.Unaided = append(d.Unaided, Unaided{Address: address, Reason: f.failure, Until: f.restUntil})
	}
}
