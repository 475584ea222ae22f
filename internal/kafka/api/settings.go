package api

import (
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
)

// minRetryOrderBytes has room for librdkafka's default queue of 100,000 records, and for its retry.
const minRetryOrderBytes = 8 << 20

// Settings are the static broker settings that the API uses. Zero values are not defaults; start from NewSettings.
type Settings struct {
	// MaxControlRequestBytes bounds the body of every request except Produce, which only the listener limits. It also
	// bounds the total size of the large requests being served, whose decoded form is many times larger.
	MaxControlRequestBytes int
	// MaxDecompressedBytes bounds the decompressed records of all batches that wait to be appended.
	MaxDecompressedBytes int
	// Batches bounds one batch. A larger one gets MESSAGE_TOO_LARGE.
	Batches batchlimit.Settings
	// RetryOrderBytes bounds the memory for recognising the retries of producers without idempotence.
	RetryOrderBytes int
	// ExplicitProduceTimeout applies korvet.broker.produce-timeout to those producers too.
	ExplicitProduceTimeout bool
	// InlineBatches lets batches of shared topics go to Redis if waiting for uploads would limit their producer.
	InlineBatches bool
	// FetchMaxBytes bounds the records of one response (fetch.max.bytes).
	FetchMaxBytes int
	// FetchMemoryBytes bounds the records of all responses that are being built or sent.
	FetchMemoryBytes int
	// FetchMaxWait and FetchPartitionMaxBytes cap the values that clients request. 0 means no cap.
	FetchMaxWait           time.Duration
	FetchPartitionMaxBytes int
	// MaxFetchSessions is the number of fetch sessions that are kept (max.incremental.fetch.session.cache.slots).
	MaxFetchSessions int
	// FetchSessionEvictAfter is how long a session must be idle before a new one may evict it.
	FetchSessionEvictAfter time.Duration

	TopicSettings
	GroupSettings
}

// NewSettings returns the settings for a configuration. The caller adds Broker.
func NewSettings(c *config.Config) Settings {
	return Settings{
		MaxControlRequestBytes: int(c.Broker.MaxControlRequestBytes),
		MaxDecompressedBytes:   int(c.Memory.Decompressed),
		Batches:                batchlimit.NewSettings(c),
		RetryOrderBytes:        max(int(c.Broker.MaxPendingBytes/4), minRetryOrderBytes),
		ExplicitProduceTimeout: c.Broker.ExplicitProduceTimeout,
		InlineBatches:          c.Storage.Shared.InlineBytes > 0,
		FetchMaxBytes:          int(c.Broker.FetchMaxBytes),
		FetchMemoryBytes:       int(c.Memory.FetchResponses),
		FetchMaxWait:           c.Broker.FetchMaxWait,
		FetchPartitionMaxBytes: int(c.Broker.FetchPartitionMaxBytes),
		MaxFetchSessions:       c.Broker.FetchSessions,
		FetchSessionEvictAfter: 2 * time.Minute,
		TopicSettings: TopicSettings{
			AutoCreate:          c.Broker.AutoCreateTopics,
			NumPartitions:       c.Broker.NumPartitions,
			MaxPartitions:       10_000,
			MaxPartitionsTotal:  200_000,
			MaxConfigValueBytes: 32 << 10,
		},
		GroupSettings: GroupSettings{
			OffsetMetadataMax:      c.Groups.OffsetMetadataMaxBytes,
			MaxMemberMetadataBytes: int(c.Groups.MaxMemberMetadataBytes),
		},
	}
}

// DefaultSettings returns the settings for the default configuration.
func DefaultSettings() Settings { return NewSettings(config.Defaults()) }
