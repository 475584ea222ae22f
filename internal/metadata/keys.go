package metadata

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// keyspace is a namespace. Its methods return the names of the Redis keys in it.
type keyspace string

func (k keyspace) topics() string   { return string(k) + ":topics" }
func (k keyspace) deleting() string { return string(k) + ":topics:deleting" }
func (k keyspace) expiring() string { return string(k) + ":topics:expiring" }
func (k keyspace) restores() string { return string(k) + ":topics:restoring" }
func (k keyspace) nodes() string    { return string(k) + ":broker:nodes" }
func (k keyspace) boots() string    { return string(k) + ":broker:boots" }
func (k keyspace) configs() string  { return string(k) + ":configs" }
func (k keyspace) backups() string  { return string(k) + ":backups" }
func (k keyspace) losses() string   { return string(k) + ":storage:losses" }

// departures holds the boot id of the last process that has deregistered under each broker id.
func (k keyspace) departures() string {
	return redisconn.KeyBeside(k.nodes(), string(k)+":broker:departures")
}

// lossEpoch holds the latest election epoch for which a LossyElection was recorded.
func (k keyspace) lossEpoch() string { return k.losses() + ":epoch" }
func (k keyspace) tables() string    { return string(k) + ":storage:tables" }

func (k keyspace) deleted(topic uuid.UUID) string {
	return string(k) + ":topics:deleted:" + topic.String()
}

// tableHint hashes the location to keep the key short.
func (k keyspace) tableHint(location string) string {
	sum := sha256.Sum256([]byte(location))
	return string(k) + ":storage:table:" + hex.EncodeToString(sum[:])
}
