package redisio

import (
	"sync/atomic"
	"time"
)

// distantRoundTrip is the round trip from which a scan spends more time waiting for pages than reading them.
const distantRoundTrip = 500 * time.Microsecond

// distance is the shortest round trip to a server so far. Unlike a mean, it does not rise with load or reply size. It is
// safe for concurrent use.
type distance struct{ shortest atomic.Int64 }

func (d *distance) observe(roundTrip time.Duration) {
	for {
		known := d.shortest.Load()
		shorter := known == 0 || int64(roundTrip) < known
		if !shorter || d.shortest.CompareAndSwap(known, int64(roundTrip)) {
			return
		}
	}
}

func (d *distance) far() bool { return time.Duration(d.shortest.Load()) >= distantRoundTrip }

// Distant reports whether round trips limit a scan of the primary that holds a key.
func (c *Client) Distant(key string) bool { return c.nodeOf(key).distance.far() }

// RoundTripOf returns the shortest time that a read from the primary that holds a key has taken, or 0 before the first.
func (c *Client) RoundTripOf(key string) time.Duration {
	return time.Duration(c.nodeOf(key).distance.shortest.Load())
}
