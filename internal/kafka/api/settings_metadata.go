package api

import "github.com/korvet-io/korvet/internal/config/topicconfig"

// TopicSettings are the broker's settings that the topic and cluster APIs depend on.
type TopicSettings struct {
	// AutoCreate lets Metadata create missing topics. A matching pattern in korvet.topics can override it.
	AutoCreate bool
	// NumPartitions is the default partition count of new topics.
	NumPartitions int32
	// MaxPartitions bounds the partitions of one topic and MaxPartitionsTotal those of all topics, to bound memory.
	MaxPartitions      int32
	MaxPartitionsTotal int64
	// MaxConfigValueBytes bounds one setting's value.
	MaxConfigValueBytes int
	// Broker lists the broker's own settings for DescribeConfigs, under Kafka's names, in any order.
	Broker []BrokerSetting
}

// BrokerSetting is one broker setting as DescribeConfigs shows it.
type BrokerSetting struct {
	Name      string // Kafka's name
	Type      topicconfig.Type
	Value     string
	Set       bool // by file, environment or flag; else Value is the default
	Sensitive bool // shown without its value
	Pool      bool // a thread count, which one change can at most halve or double
	Doc       string
	// Parse validates a dynamic value and returns its canonical form. It is nil for a read-only setting.
	Parse func(value string) (string, error)
}
