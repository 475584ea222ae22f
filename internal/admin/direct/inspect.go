package direct

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Inspector opens the sources for korvet tables: the store, and Redis if redis is true. closeAll closes the
// connections.
func Inspector(
	ctx context.Context, c *config.Config, version string, redis bool,
) (s *inspect.Source, closeAll func(), err error) {
	open := OpenTables
	if redis {
		open = OpenStorage
	}
	o, err := open(ctx, c)
	if err != nil {
		return nil, nil, err
	}

	s, err = o.Inspector(version)
	if err != nil {
		o.Close()
		return nil, nil, err
	}
	return s, o.Close, nil
}

// Inspector returns the sources for korvet tables that are open. They are valid until Close.
func (s *Storage) Inspector(version string) (*inspect.Source, error) {
	settings, err := backend.TopicSchema(s.cfg)
	if err != nil {
		return nil, err
	}

	source := &inspect.Source{Settings: s.Settings, Store: s.Store, MaxValueBytes: s.cfg.MaxValueBytes()}
	if s.Redis != nil {
		source.Metadata = s.Metadata(version)
		source.Messages = s.Messages
		source.Repair = s.TableRepair(version)
		source.StaleReason = s.staleReason
		source.Columns = inspect.ColumnRules{
			Settings: settings, Schemas: s.Schemas(), Limits: typedcolumns.Limits(s.cfg.Storage.Remote.JSON),
		}
	}
	return source, nil
}

// staleReason explains the table of a topic. It returns nil if that is not stale, or there is no such topic.
func (s *Storage) staleReason(ctx context.Context, topic string) (*freshness.Reason, error) {
	topics, err := backend.ResolvedTopics(ctx, s.cfg, s.Redis)
	i := slices.IndexFunc(topics, func(t *metadata.Topic) bool { return t.Name == topic })
	if i < 0 {
		return nil, err
	}
	source := freshness.Source{Namespace: s.cfg.Namespace, Metadata: s.Redis, Messages: s.Messages}
	reasons, err := source.Explain(ctx, topics[i:i+1], acl.Access{})
	return reasons[topics[i].ID], err
}
