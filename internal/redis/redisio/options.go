package redisio

import (
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Options configures the client. DialTimeout also bounds each write of a request and each read.
type Options struct {
	redisconn.Options

	WriteConnections int           // shared by all partitions, routed by stream key
	ReadConnections  int           // maximum of concurrent reads that miss the batch cache
	Breaker          bool          // fail fast while Redis cannot be reached
	OpenDuration     time.Duration // longest pause between probes while the breaker is open
}
