package redisio

import "github.com/korvet-io/korvet/internal/redis/redisconn"

// ErrReplicasBehind means that too few replicas acknowledged in time.
var ErrReplicasBehind = redisconn.ErrReplicasBehind

// Replicas confirms that writes have reached the replicas of each primary.
type Replicas = redisconn.Replicas

// NewReplicas returns the Replicas of the client's primaries, or nil if its options wait for nothing.
func NewReplicas(c *Client) *Replicas { return redisconn.NewReplicas(c.topology) }
