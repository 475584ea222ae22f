package redisstream

import (
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// Store is the local tier: the streams and registries of all partitions. It is safe for concurrent use.
type Store struct {
	*redisio.Client
	now          func() time.Time
	distant      func(key string) bool
	mirrorLimits mirrorLimits
	known        *knownStreams
}

// NewStore returns the local tier in the Redis that client reaches.
func NewStore(client *redisio.Client) *Store {
	return &Store{Client: client, now: time.Now, distant: client.Distant, known: newKnownStreams()}
}
