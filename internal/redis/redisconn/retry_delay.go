package redisconn

import (
	"time"

	"github.com/redis/rueidis"
)

// retryDelay is the pause before a client repeats a read. It doubles up to 128 ms. rueidis's own pauses grow to a
// second, and a heartbeat begins with a read: its broker would return from a failover so late that it counts as dead.
func retryDelay(attempts int, _ rueidis.Completed, _ error) time.Duration {
	return time.Millisecond << min(attempts-1, 7)
}
