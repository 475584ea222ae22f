// Package metadata stores topics, brokers, dynamic settings, table assignments and the cluster's identity in Redis, and
// caches them. A Store owns one part for each: Topics, Deletions, Cluster, Configs and TableRegistry. The Lua scripts
// are in scripts/.
package metadata

import (
	"errors"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// Topic is one incarnation of a topic: a topic that is deleted and re-created gets a new ID. A Topic is immutable; a
// change produces a copy with a higher Version.
type Topic struct {
	Name       string            `json:"name"`
	ID         uuid.UUID         `json:"id"` // UUIDv7 in Redis's time, higher than any earlier topic's
	Partitions int32             `json:"partitions"`
	Configs    map[string]string `json:"configs"` // only the explicit and the pinned settings
	Version    int64             `json:"version"`
	CreatedMs  int64             `json:"created"`
	Unchecked  *Unchecked        `json:"unchecked,omitempty"`
	// CreatedOn is Options.LogServers at the creation. It is empty if the topic was restored, or written by 0.4.0 or older.
	CreatedOn string `json:"created_on,omitempty"`

	// Config holds the effective settings, resolved from Configs and the server's topic patterns and defaults.
	Config topicconfig.Effective `json:"-"`
}

// Internal reports whether this is one of Kafka's internal topics, which clients may read but not write.
func (t *Topic) Internal() bool { return IsInternal(t.Name) }

// IsInternal reports whether a name belongs to one of Kafka's internal topics.
func IsInternal(name string) bool { return topicconfig.Internal(name) }

// Node is a live broker.
type Node struct {
	ID     int32     `json:"id"`
	BootID uuid.UUID `json:"boot"` // UUIDv7 in Redis's time; if two brokers share an ID, the higher BootID wins
	Host   string    `json:"host"`
	Port   int32     `json:"port"`
	SeenMs int64     `json:"seen"` // the last heartbeat, in Redis's time
	// Format is the storage format that the broker uses, MaxFormat the newest that it supports. Version 0.1.0 sends
	// neither.
	Format    int `json:"format,omitempty"`
	MaxFormat int `json:"max_format,omitempty"`
	// Listeners are the additional listeners by name. Host and Port belong to the default one.
	Listeners map[string]Endpoint `json:"listeners,omitempty"`
	// OwnHosts is from Options.
	OwnHosts int `json:"own_hosts,omitempty"`
}

// The kinds of error that callers act on.
var (
	ErrTopicExists     = errors.New("topic already exists")
	ErrUnknownTopic    = errors.New("unknown topic")
	ErrUnknownTopicID  = errors.New("unknown topic id")
	ErrVersionConflict = errors.New("topic changed concurrently") // read it again and retry
	ErrUnavailable     = errors.New("metadata store unavailable")
	ErrSuperseded      = errors.New("a newer broker runs under this id") // the process must stop
)
