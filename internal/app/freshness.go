package app

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/admin/freshness"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	// A worker checks its copy failures, in memory, every failuresCheck. It publishes them when they or its buckets have
	// changed, and every failuresRepair, since a failover or the previous worker may have overwritten them.
	failuresCheck  = time.Second
	failuresRepair = time.Minute
	publishTimeout = 10 * time.Second
)

func (b *Broker) freshness(p *parts) freshness.Source {
	return freshness.Source{Namespace: b.cfg.Namespace, Metadata: p.redis, Messages: p.localStore}
}

// publishCopyFailures keeps this worker's copy failures in Redis until ctx ends.
func (b *Broker) publishCopyFailures(ctx context.Context, p *parts) {
	var published map[uuid.UUID]string
	var buckets int
	var at time.Time
	for tick := time.Tick(failuresCheck); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		failures, held := p.copyFailures(), p.storage.Buckets()
		if held == 0 || held == buckets && maps.Equal(failures, published) && time.Since(at) < failuresRepair {
			buckets = held
			continue
		}
		limited, cancel := context.WithTimeout(ctx, publishTimeout)
		if err := b.freshness(p).Publish(limited, p.store.Topics.All(), failures, p.storage.Owns); err != nil {
			b.log.Debug("cannot publish copy failures to other processes", "error", err)
		} else {
			published, buckets, at = failures, held, time.Now()
		}
		cancel()
	}
}

// copyFailures returns why this process's worker cannot copy topics, by topic id.
func (p *parts) copyFailures() map[uuid.UUID]string {
	if p.storage.Copier != nil {
		return p.storage.Copier.Failures()
	}
	failures := map[uuid.UUID]string{}
	for _, t := range p.store.Topics.All() {
		if t.Config.RemoteStorage {
			failures[t.ID] = "the topic's storage worker was started without " + remotePathSetting
		}
	}
	return failures
}

// resolvedTopics reads the topics, with the settings that a broker with the configuration c would apply.
func resolvedTopics(ctx context.Context, c *config.Config, client rueidis.Client) ([]*metadata.Topic, error) {
	schema, problems := topicconfig.New(topicOptions(c))
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return metadata.ReadResolvedTopics(ctx, client, c.Namespace, schema)
}

// staleReason explains the table of a topic. It returns nil if that is not stale, or there is no such topic.
func (s *Storage) staleReason(ctx context.Context, topic string) (*freshness.Reason, error) {
	topics, err := resolvedTopics(ctx, s.cfg, s.metadata)
	i := slices.IndexFunc(topics, func(t *metadata.Topic) bool { return t.Name == topic })
	if i < 0 {
		return nil, err
	}
	source := freshness.Source{Namespace: s.cfg.Namespace, Metadata: s.metadata, Messages: s.Messages}
	reasons, err := source.Explain(ctx, topics[i:i+1], acl.Access{})
	return reasons[topics[i].ID], err
}

// tables reports why the tables of tiered topics are stale. It needs no running broker.
func (d diagnosis) tables(ctx context.Context) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	s := &Storage{cfg: d.Config}
	if s.openRedis() != nil {
		return nil // redisHealth reports this and the next error
	}
	defer s.Close()
	topics, _ := resolvedTopics(ctx, d.Config, s.metadata)
	topics = slices.DeleteFunc(topics, func(t *metadata.Topic) bool { return !t.Config.RemoteStorage })
	if len(topics) == 0 {
		return nil
	}
	check := doctor.Check{Area: "tables"}
	source := freshness.Source{Namespace: d.Namespace, Metadata: s.metadata, Messages: s.Messages}
	reasons, err := source.Explain(ctx, topics, acl.Access{})
	if err != nil {
		return []doctor.Finding{check.Warn("cannot check whether tables are stale: "+err.Error(), doctor.RedisFix)}
	}
	byName := map[string]freshness.Reason{}
	for _, t := range topics {
		if r := reasons[t.ID]; r != nil {
			byName[t.Name] = *r
		}
	}
	return check.StaleTables(byName)
}
