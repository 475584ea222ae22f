package app

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/health/layoutadvice"
	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/schema/validation"
	"github.com/korvet-io/korvet/internal/storage/consumerlag"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// kafkaRole holds the components that serve Kafka clients. A standalone worker has none.
type kafkaRole struct {
	parts        *parts
	server       *server.Server
	handler      *api.API
	groups       *groupcoord.Coordinator
	transactions *txncoord.Coordinator
	shares       shareParts
	caughtUp     *consumerlag.Tracker
}

// newKafkaRole sends no request to Redis.
func newKafkaRole(p *parts, schema *topicconfig.Schema) *kafkaRole {
	k := &kafkaRole{parts: p, caughtUp: &consumerlag.Tracker{Measure: p.logs.MeasureGap, Now: time.Now}}
	k.openGroups()
	transactions := k.openTransactions()
	shares := k.openShareGroups()
	tables := &inspect.Live{Tier: p.tier}
	reports := newReports(p)
	k.handler = api.New(api.Deps{
		Logs:   clientLogs{reportedLogs{p.logs, p.activity}, p.recordsClient(), p.cfg.Namespace},
		Tier:   tiering{p.memory, p.metrics.L0, p.provisioner},
		Groups: k.groups, Offsets: k.groups, GroupAdmin: groupAdmin{k.groups, &k.shares},
		Configs: p.store.Configs, Loggers: loggersOf(p.log),
		Topics: topics{p.store.Topics, p.wakeWorker}, Cluster: p.store.Cluster, Epochs: p.logs, Schema: schema,
		Views: p.views, ACLs: p.acls, Quotas: p.quotas, Txns: transactions, Shares: shares,
		Users: p.users, Now: time.Now, Random: rand.Reader, Log: p.log.With(componentKey, "api"),
		Metrics: p.metrics.API, Validator: validation.New(p.schemas, p.metrics.Validation), Replicas: p.knownReplicas,
		History: tables.History, Reports: reports, Members: p.members.inSync, Primaries: p.localStore,
		Commands: newCommands(reports), Audit: p.audit,
	}, apiSettings(&p.cfg, p.opt.Kafka))
	k.server = server.New(server.Options{
		Handler: k.handler, Responses: k.handler.FetchMemory(), Settings: server.NewSettings(&p.cfg),
		Log: p.log.With(componentKey, "server"), Metrics: p.metrics.Listener, Now: time.Now,
		LargestRequest: k.handler.LargestRequest,
	})
	return k
}

// clientLogs are the logs as Kafka's requests change them.
type clientLogs struct {
	reportedLogs
	redis     rueidis.Client
	namespace string
}

// DeleteBefore waits for the replicas and the disk, so that deleted records do not return.
func (l clientLogs) DeleteBefore(ctx context.Context, ref partition.Ref, offset int64) (start int64, err error) {
	stream := redisstream.StreamKey(l.namespace, ref.Topic, ref.Partition)
	err = redisconn.Persistently(ctx, l.redis, stream, func() (err error) {
		start, err = l.reportedLogs.DeleteBefore(ctx, ref, offset)
		return err
	})
	return start, err
}

// run starts the background tasks that only a broker has. They run until ctx ends.
func (k *kafkaRole) run(ctx context.Context) {
	p := k.parts
	p.running.Go(func() { p.members.run(ctx) })
	p.running.Go(func() { p.publisher.Run(ctx) })
	p.running.Go(func() { p.activity.Run(ctx) })
	p.running.Go(func() { p.dictionaries.Run(ctx) })
	p.running.Go(func() { k.groups.Run(ctx) })
	p.running.Go(func() { k.transactions.Run(ctx) })
	p.running.Go(func() { k.shares.dispatch.Run(ctx) })
	p.running.Go(func() { k.shares.deadLetters.run(ctx) })
	p.running.Go(func() { p.metrics.Traffic.Run(ctx) })
	layouts := layoutadvice.Watcher{
		Store: p.layoutAdvice(), RedisCPU: p.localStore.CPUTimes, Log: p.log,
		Brokers: p.store.Cluster.Nodes,
		ShardOf: p.shardOf,
		Traffic: func() map[string]metrics.Traffic { return p.metrics.Traffic.TopicTraffic(nil) },
		Topic:   func(name string) *metadata.Topic { return topicNamed(p.store, name) },
	}
	p.running.Go(func() { layouts.Run(ctx) })
}

// shardOf returns the address of the primary that holds a partition.
func (p *parts) shardOf(topic string, partition int32) string {
	return p.localStore.ShardOf(redisstream.StreamKey(p.cfg.Namespace, topic, partition))
}

func (p *parts) layoutAdvice() layoutadvice.Store {
	return layoutadvice.Store{Redis: p.redis, Namespace: p.cfg.Namespace}
}

// drain sends clients to other brokers and completes the requests in flight.
func (k *kafkaRole) drain(ctx context.Context) {
	p := k.parts
	if err := p.store.Cluster.Resign(ctx); err != nil {
		p.log.Warn("stopping: clients were not redirected", "error", err)
	}
	k.groups.Close(ctx) // first, because members' requests stay in flight until their rebalance ends
	k.shares.dispatch.Drain()
	if err := k.server.Shutdown(ctx); err != nil {
		p.log.Warn("stopping: some requests were not answered in time", "error", err)
	}
}
