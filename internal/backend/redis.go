// Package backend turns settings into connections to Redis, the object store and an external catalog. A broker and the
// commands that work without one connect through it, so that they understand the settings alike.
package backend

import (
	"errors"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// ErrChildStopped means that the settings lead to a child Redis whose address is not known.
var ErrChildStopped = errors.New("the child Redis is not running, or its data directory belongs to another user: " +
	"start the broker and run this as its user, or name your own Redis in korvet.redis.uri")

// AwaitsChild reports whether the settings name no Redis, and lack the address of the child Redis.
func AwaitsChild(r config.Redis) bool {
	return !r.Configured && r.URI == "" && !r.Peers.Enabled()
}

// RedisAddress names a Redis in logs and errors, without credentials.
func RedisAddress(r config.Redis) string {
	o, err := StreamOptions(r, config.Storage{})
	if err != nil {
		return "?"
	}
	return o.String()
}

// StreamOptions converts the settings of a Redis to the options of the stream client.
func StreamOptions(r config.Redis, s config.Storage) (redisio.Options, error) {
	conn, err := ConnOptions(r)
	o := redisio.Options{Options: conn}
	o.WriteConnections = s.WriteConnections
	o.ReadConnections = readConnections
	o.Breaker = r.CircuitBreaker
	o.OpenDuration = r.CircuitOpenDuration
	return o, err
}

// readConnections bounds the concurrent reads that miss the batch cache. More would delay appends.
const readConnections = 8

// Client connects to a Redis for commands that are few and small.
func Client(r config.Redis) (rueidis.Client, error) {
	return AdjustedClient(r, func(*redisconn.Options) {})
}

// AdjustedClient is Client with options that adjust has changed.
func AdjustedClient(r config.Redis, adjust func(*redisconn.Options)) (rueidis.Client, error) {
	if AwaitsChild(r) { // A Redis at the default address would be another one.
		return nil, ErrChildStopped
	}

	o, err := StreamOptions(r, config.Storage{})
	if err != nil {
		return nil, err
	}
	adjust(&o.Options)
	client, err := redisconn.NewClient(o.Options, r.Timeout)
	if err != nil {
		return nil, connectError(o.Options, err)
	}
	return client, nil
}

// SameRedis reports whether metadata and messages are in one database.
func SameRedis(c *config.Config) (bool, error) {
	messages, err := StreamOptions(c.Messages, c.Storage)
	if err != nil {
		return false, err
	}
	metadata, err := StreamOptions(c.Redis, c.Storage)
	return err == nil && messages.String() == metadata.String() && messages.DB == metadata.DB, err
}
