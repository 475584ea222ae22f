package backend

import (
	"context"
	"errors"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
)

func topicOptions(c *config.Config) topicconfig.Options {
	o := topicconfig.Options{
		RemoteStorage: c.Storage.Remote.Path != "",
		Overflow:      c.Overflows(),
		Defaults:      map[string]string{"storage.compression.type": c.Storage.Compression.Codec},
	}
	if record.LayoutNamed(c.Storage.Layout) != record.RecordLayout {
		o.Defaults["storage.layout"] = c.Storage.Layout
	}
	if n := c.Broker.MinInsyncReplicas; n > 1 {
		o.Defaults["min.insync.replicas"] = strconv.Itoa(int(n))
	}
	if c.SchemaRegistry.ValidateProduce {
		o.Defaults[topicconfig.SchemaValidationName] = string(topicconfig.ValidateRegistered)
	}
	if prefix := c.Storage.Remote.ColumnPrefix; prefix != "" {
		o.Defaults[topicconfig.ColumnPrefixName] = prefix
	}
	for _, p := range c.Topics {
		o.Patterns = append(o.Patterns,
			topicconfig.Pattern{Name: p.Name, AutoCreate: p.AutoCreate, Partitions: p.Partitions, Configs: p.Configs})
	}
	return o
}

// TopicSchema returns the topic settings, with the defaults and patterns of a broker's configuration.
func TopicSchema(c *config.Config) (*topicconfig.Schema, error) {
	schema, problems := topicconfig.New(topicOptions(c))
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return schema, nil
}

// ResolvedTopics reads the topics, with the settings that a broker with the configuration c would apply.
func ResolvedTopics(ctx context.Context, c *config.Config, client rueidis.Client) ([]*metadata.Topic, error) {
	schema, err := TopicSchema(c)
	if err != nil {
		return nil, err
	}
	return metadata.ReadResolvedTopics(ctx, client, c.Namespace, schema)
}
