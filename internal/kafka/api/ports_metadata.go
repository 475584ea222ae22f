package api

import (
	"context"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Topics gives access to the cluster's topics. All methods are safe for concurrent use and return the error kinds of
// package metadata. Returned topics are immutable.
type Topics interface {
	// Topic finds a topic by name, in memory or else in the store. Errors: ErrUnknownTopic, ErrUnavailable.
	Topic(ctx context.Context, name string) (*metadata.Topic, error)
	// TopicByID is like Topic for an id. Errors: ErrUnknownTopicID, ErrUnavailable.
	TopicByID(ctx context.Context, id uuid.UUID) (*metadata.Topic, error)
	// All returns the topics in this broker's memory, sorted by name. The caller must not modify the list.
	All() []*metadata.Topic
	// RefreshTopics makes the memory include every change from before the call. Errors: ErrUnavailable.
	RefreshTopics(ctx context.Context) error
	// Create commits a new topic, which every broker can find once it returns. configs must be canonical. Errors:
	// ErrTopicExists, ErrUnavailable. After ErrUnavailable the topic may exist, unless the error is also ErrFull or
	// ErrNotSaved.
	Create(ctx context.Context, name string, partitions int32, configs map[string]string) (*metadata.Topic, error)
	// Alter replaces the partition count and settings, provided that t is still the current version. Errors:
	// ErrVersionConflict, ErrUnknownTopic, ErrUnavailable.
	Alter(ctx context.Context, t *metadata.Topic, partitions int32, configs map[string]string) (*metadata.Topic, error)
	// Delete commits the deletion of this incarnation of the topic. Its records are removed in the background. Errors:
	// ErrUnknownTopic, ErrUnavailable.
	Delete(ctx context.Context, t *metadata.Topic) error
}

// Cluster describes the cluster's brokers. All methods are safe for concurrent use.
type Cluster interface {
	// ID is the cluster's id: 16 bytes in URL-safe base64 without padding.
	ID() string
	// Self is this broker.
	Self() metadata.Node
	// Nodes returns the brokers that lead partitions and groups, sorted by id. The caller must not modify the list.
	Nodes() []metadata.Node
	// Listed returns the brokers that clients should know. It may include one that leads nothing.
	Listed() []metadata.Node
	// Known returns the live brokers and those that are dead, stopped or on standby, sorted by id.
	Known() []metadata.KnownNode
	// Overdue returns the brokers that have not been heard from since a recent failover of Redis.
	Overdue() []int32
	// Revalidate bounds the age of the cached brokers and topics. It waits briefly for the store if they are too old.
	Revalidate(ctx context.Context)
	// AwaitPropagation returns once the other brokers see the changes made before the call.
	AwaitPropagation(ctx context.Context)
}

// Members says for each member of a replicated cluster, by broker id, whether its Redis is in sync. The list is empty in
// any other set-up, and the caller must not modify it. It is safe for concurrent use and does not block.
type Members func() []bool

// LeaderEpochs provides the leader epochs for Metadata responses.
type LeaderEpochs interface {
	// LeaderEpoch returns the partition's leader epoch from memory. If this broker has not opened the partition, it
	// returns -1, which clients treat as unknown (KIP-320).
	LeaderEpoch(p partition.Ref) int32
	// LeaderEpochs returns the epoch that each partition's leader serves, or -1 if the store cannot tell.
	LeaderEpochs(ctx context.Context, refs []partition.Ref) []int32
}
