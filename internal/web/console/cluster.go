package console

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

type overview struct {
	ID         string             `json:"cluster_id"`
	Topics     int                `json:"topics" doc:"Those that the caller may list, including internal ones."`
	Partitions int                `json:"partitions"`
	Internal   topicCount         `json:"internal" doc:"The internal topics' share of these."`
	Tables     int                `json:"tables" doc:"Those that the caller may list."`
	Brokers    []broker           `json:"brokers"`
	Redis      []redisShard       `json:"redis"`
	Capacity   int64              `json:"capacity_bytes,omitempty" doc:"The Redis memory that topics can fill. Only with maxmemory and without an object store."`
	Durability *durability.Report `json:"durability"`
	Largest    []largeTopic       `json:"largest_topics,omitempty" doc:"What fills the Redis primaries that are full."`
	Advice     []layoutAdvice     `json:"layout_advice,omitempty" doc:"Topics that would cost Redis less in the batch layout."`
	Troubled   []string           `json:"troubled_views,omitempty" doc:"The caller's materialized views that fail or are overdue."`
	Workers    []worker           `json:"workers"`
	Buckets    int                `json:"buckets"`
	Unassigned int                `json:"unassigned_buckets" doc:"Buckets of topics that no worker holds."`
	Traffic    []trafficPoint     `json:"traffic" doc:"All brokers together, a point every 2 seconds, oldest first."`
	Warning    string             `json:"warning,omitempty"`

	Unlisted int `json:"-"` // the topics that ACLs hide from the caller
}

type topicCount struct {
	Topics     int `json:"topics"`
	Partitions int `json:"partitions"`
}

// Own counts the topics that their page lists by default.
func (o *overview) Own() topicCount {
	return topicCount{o.Topics - o.Internal.Topics, o.Partitions - o.Internal.Partitions}
}

// addCounts counts what the caller's lists of topics and tables have.
func (o *overview) addCounts(q *request) {
	for _, t := range q.Metadata.Topics.All() {
		if !q.access.AllowsTopic(t.Name) {
			o.Unlisted++
			continue
		}
		o.Topics++
		o.Partitions += int(t.Partitions)
		if t.Internal() {
			o.Internal.Topics++
			o.Internal.Partitions += int(t.Partitions)
		}
		if q.listsTableOf(t) {
			o.Tables++
		}
	}
}

type broker struct {
	ID         int32        `json:"id"`
	Address    string       `json:"address"`
	Version    string       `json:"version"`
	Partitions int          `json:"partitions"`
	Traffic    trafficPoint `json:"traffic"`
	Problems   []string     `json:"problems,omitempty"`
}

type redisShard struct {
	Address string `json:"address"`
	Used    int64  `json:"used_bytes"`
	Limit   int64  `json:"max_bytes" doc:"0 without maxmemory."`
	Problem string `json:"problem,omitempty"`
}

func capacityOf(shards []redisShard) int64 {
	var limits []int64
	for _, shard := range shards {
		limits = append(limits, shard.Limit)
	}
	return int64(pressure.CapacityOf(limits))
}

type worker struct {
	Name    string `json:"name"`
	Buckets int    `json:"buckets"`
	Problem string `json:"problem,omitempty"`
}

type trafficPoint struct {
	throughput
	P50 float64 `json:"produce_p50_ms"`
	P99 float64 `json:"produce_p99_ms"`
}

func pointOf(t metrics.Traffic) trafficPoint {
	ms := func(q float64) float64 { return float64(t.Quantile(q).Microseconds()) / 1e3 }
	return trafficPoint{throughputOf(t, metrics.TrafficInterval), ms(0.5), ms(0.99)}
}

func getCluster(q *request) (*overview, error) {
	if err := q.access.Check("console", acl.Describe, acl.Cluster, acl.ClusterName); err != nil {
		return nil, err
	}
	o := &overview{ID: q.Metadata.Cluster.ID(), Buckets: topicbucket.Count, Workers: []worker{}, Traffic: []trafficPoint{}}
	o.addCounts(q)
	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	var running sync.WaitGroup
	shards := q.Storage.Messages.Shards()
	o.Redis = make([]redisShard, len(shards))
	for i, shard := range shards {
		running.Go(func() {
			used, limit, err := q.Storage.Messages.MemoryOf(ctx, shard)
			o.Redis[i] = redisShard{shard, used, limit, q.warning(err)}
		})
	}
	var workersErr, durabilityErr, adviceErr, viewsErr error
	running.Go(func() { workersErr = o.addWorkers(ctx, q) })
	running.Go(func() { o.Durability, durabilityErr = readDurability(ctx, q) })
	running.Go(func() { o.Advice, adviceErr = readLayoutAdvice(ctx, q) })
	running.Go(func() { o.Troubled, viewsErr = troubledViews(ctx, q) })
	o.addBrokers(q)
	o.Largest = largestTopics(q.Full(), q.access)
	running.Wait()
	for i := range o.Redis {
		o.Redis[i].Address = o.Durability.Server(o.Redis[i].Address)
	}
	if q.Storage.Tier == nil {
		o.Capacity = capacityOf(o.Redis)
	}
	o.Warning = q.warning(cmp.Or(workersErr, durabilityErr, adviceErr, viewsErr))
	return o, nil
}

func (o *overview) addWorkers(ctx context.Context, q *request) error {
	workers, nowMs, err := leases.Store{Client: q.Storage.Messages.Client}.Workers(ctx, leases.Key(q.Storage.Namespace))
	if err != nil {
		return err
	}
	o.Unassigned = o.Buckets
	for _, w := range workers {
		if w.UntilMs <= nowMs {
			w.Buckets, w.Failure = 0, "its lease has expired"
		}
		o.Workers = append(o.Workers, worker{w.Owner, w.Buckets, redact.Text(w.Failure)})
		o.Unassigned = max(0, o.Unassigned-w.Buckets)
	}
	return nil
}

func (o *overview) addBrokers(q *request) {
	nodes := q.Metadata.Cluster.Nodes()
	led := map[int32]int{}
	for _, t := range q.Metadata.Topics.All() {
		for p := range t.Partitions {
			leader, _ := metadata.Leader(nodes, t.ID, p)
			led[leader]++
		}
	}
	var byAge []metrics.Traffic // so the brokers' clocks need not agree
	for i, s := range q.statuses(nodes, "") {
		b := broker{ID: nodes[i].ID, Address: address(nodes[i]), Version: s.Version, Partitions: led[nodes[i].ID]}
		for _, problem := range s.Problems {
			b.Problems = append(b.Problems, redact.Text(problem))
		}
		byAge = append(byAge, make([]metrics.Traffic, max(0, len(s.Traffic)-len(byAge)))...)
		for j, t := range s.Traffic {
			byAge[len(s.Traffic)-1-j].Add(t)
		}
		if n := len(s.Traffic); n > 0 {
			b.Traffic = pointOf(s.Traffic[n-1])
		}
		o.Brokers = append(o.Brokers, b)
	}
	for _, t := range slices.Backward(byAge) {
		o.Traffic = append(o.Traffic, pointOf(t))
	}
}

// statuses asks all brokers at once.
func (q *request) statuses(nodes []metadata.Node, topic string) []BrokerStatus {
	all := make([]BrokerStatus, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		running.Go(func() {
			var err error
			all[i], err = q.Status(q.ctx, n.ID, topic)
			if err != nil {
				all[i].Problems = []string{"no response, so the charts lack its traffic"}
			}
		})
	}
	running.Wait()
	return all
}

func address(n metadata.Node) string { return net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))) }
