package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/segmentevents"
)

// remoteLogConfigs returns the settings that __remote_log_metadata is created with. As in Kafka, its records never
// expire. The codec is explicit, so that the server's default does not apply.
func remoteLogConfigs() map[string]string {
	return map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "storage.compression.type": "none"}
}

// announcer returns the component that queues the segment events of this process's storage worker, or nil without a
// remote tier.
func (b *Broker) announcer(p *parts) *segmentevents.Announcer {
	if p.tier == nil {
		return nil
	}
	return &segmentevents.Announcer{
		Namespace: b.cfg.Namespace, Partitions: b.cfg.Storage.Remote.LogPartitions, Configs: remoteLogConfigs(),
		Topics:   topicsAndTables{p.store.Topics, p.store.Tables},
		Outbox:   segmentevents.RedisOutbox{Client: p.localStore.Client},
		Open:     func(t metadata.Table) segmentevents.Table { return p.tier.Table(t) },
		Owns:     func(topic string) bool { return p.storage.Owns(topic) },
		Queued:   p.publisher.Expect,
		Objects:  p.tier.Store,
		Observer: b.metrics, Log: b.workerLog(), Now: time.Now,
	}
}

// publisher returns the component that appends the queued events of all processes to the partitions that this broker
// leads.
func (b *Broker) publisher(p *parts) *segmentevents.Publisher {
	self := p.store.Cluster.Self().ID
	return &segmentevents.Publisher{
		Namespace: b.cfg.Namespace, Queues: segmentevents.RedisOutbox{Client: p.localStore.Client},
		Logs: reportedLogs{p.logs, p.activity}, Observer: b.metrics, Log: b.log.With(componentKey, "remote"),
		Topic: func() *metadata.Topic { return topicNamed(p.store, segmentevents.Topic) },
		Leads: func(t *metadata.Topic, partition int32) bool {
			leader, ok := metadata.Leader(p.store.Cluster.Nodes(), t.ID, partition)
			return ok && leader == self
		},
	}
}

// runRemoteLog runs the announcer and the publisher until ctx ends.
func (b *Broker) runRemoteLog(ctx context.Context, p *parts) {
	if p.announcer != nil {
		b.running.Go(func() { p.announcer.Run(ctx) })
	}
	if p.server != nil {
		b.running.Go(func() { p.publisher.Run(ctx) })
	}
}

// topicsAndTables implements segmentevents.Topics.
type topicsAndTables struct {
	*metadata.Topics
	*metadata.TableRegistry
}
