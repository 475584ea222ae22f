package remote

import (
	"context"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
)

// CreateTable creates a topic's empty table if it does not exist.
func CreateTable(ctx context.Context, table *tables.Table, topic *metadata.Topic) error {
	properties, err := tables.TopicProperties(topic.Partitions, topic.Configs, topic.Version)
	if err != nil {
		return err
	}
	return table.Create(ctx, tables.Incarnation{Topic: topic.Name, ID: topic.ID.String()}, iceberg.Properties(properties))
}
