package console

import (
	"context"
	"errors"
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/historywire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// maxListedPartitions bounds the Redis commands for one page. Topics beyond it are shown without totals.
const maxListedPartitions = 2000

type topicSummary struct {
	Name       string       `json:"topic"`
	Partitions int32        `json:"partitions"`
	Internal   bool         `json:"internal"`
	Table      string       `json:"table,omitempty"`
	IsView     bool         `json:"materialized_view,omitempty" doc:"Only the view of this name writes to the topic."`
	Policy     *topicPolicy `json:"policy,omitempty" doc:"Absent without DESCRIBE_CONFIGS."`
	Totals     *topicTotals `json:"totals,omitempty" doc:"Absent if not all partitions were measured."`
	Bytes      *int64       `json:"bytes,omitempty" doc:"Of all tiers. Only in the list, and only if known."`
	Throughput *throughput  `json:"throughput,omitempty" doc:"Of the last 10 seconds, if all brokers have reported."`
}

type topicPolicy struct {
	Layout      string `json:"layout"`
	Compression string `json:"storage_compression"`
	Compact     bool   `json:"compact"`
	Overflowed  bool   `json:"overflowed,omitempty" doc:"The topic was tiered because Redis ran short of memory."`
	topicconfig.Retention
}

type topicTotals struct {
	Offsets    int64 `json:"offsets"`
	RedisBytes int64 `json:"redis_bytes"`
	L0Bytes    int64 `json:"l0_bytes"`
	Lag        int64 `json:"table_lag"`
	LagMs      int64 `json:"table_lag_ms"`
}

func totalsOf(topic *metadata.Topic, usage []inspect.Usage) *topicTotals {
	if len(usage) < int(topic.Partitions) ||
		slices.ContainsFunc(usage, func(u inspect.Usage) bool { return u.Problem != "" }) {
		return nil
	}
	var t topicTotals
	for _, u := range usage {
		t = topicTotals{t.Offsets + u.End - u.Start, t.RedisBytes + u.Redis.Bytes, t.L0Bytes + u.L0.Bytes,
			t.Lag + u.Lag, max(t.LagMs, u.LagMs)}
	}
	return &t
}

func (q *request) summarize(t *metadata.Topic, usage []inspect.Usage) topicSummary {
	table, _ := q.Metadata.Tables.TableOf(t.ID)
	s := topicSummary{Name: t.Name, Partitions: t.Partitions, Internal: t.Internal(), Table: table.Name,
		IsView: t.Config.MaterializedView, Totals: totalsOf(t, usage)}
	if q.access.Allows(acl.DescribeConfigs, acl.Topic, t.Name) {
		c := &t.Config
		s.Policy = &topicPolicy{c.Layout.String(), c.StorageCompression, c.Compact, c.Overflowed, c.Retention()}
	}
	return s
}

// measurable selects as many topics as maxListedPartitions allows.
func measurable(list []*metadata.Topic) (selected []*metadata.Topic) {
	left := int32(maxListedPartitions)
	for _, t := range list {
		if t.Partitions <= left {
			selected = append(selected, t)
			left -= t.Partitions
		}
	}
	return selected
}

// usage measures the measurable topics.
func (q *request) usage(list []*metadata.Topic, tables map[string]*inspect.Table) (map[string][]inspect.Usage, error) {
	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	return q.Storage.Usage(ctx, measurable(list), tables, 0, maxListedPartitions)
}

type topicDetail struct {
	Topic      topicSummary `json:"topic"`
	TableBytes int64        `json:"table_bytes"`
	Ratio      float64      `json:"compression_ratio,omitempty" doc:"Of the values compressed for Redis since the brokers started."`
	Partitions []partition  `json:"partitions"`
	Paging     paging       `json:"paging"`
	Warning    string       `json:"warning,omitempty"`

	History *historywire.History `json:"table_history,omitempty" doc:"The table's rows that have left the log."`
}

// UsesL0 reports whether the page needs a column for L0.
func (d *topicDetail) UsesL0() bool {
	shared := d.Topic.Policy != nil && d.Topic.Policy.Layout == "shared"
	return shared || slices.ContainsFunc(d.Partitions, func(p partition) bool { return p.L0.Bytes > 0 })
}

type partition struct {
	inspect.Usage
	Leader int32 `json:"leader"`
}

func getTopic(q *request) (*topicDetail, error) {
	t, err := q.topic(acl.Describe)
	if err != nil {
		return nil, err
	}
	page, paging, err := paginate(q, make([]struct{}, t.Partitions))
	if err != nil {
		return nil, err
	}
	first, count := int32(0), t.Partitions
	if count > maxListedPartitions {
		first = int32(min(int(count), (paging.Page-1)*paging.Size))
		count = int32(len(page))
	}
	awaitTraffic := q.startTraffic(t)
	tables := q.tables([]*metadata.Topic{t}, detailTimeout)
	usage, err := q.Storage.Usage(q.ctx, []*metadata.Topic{t}, tables, first, count)
	if err != nil {
		return nil, err
	}
	d := &topicDetail{Topic: q.summarize(t, usage[t.Name]), Partitions: []partition{}, Paging: paging}
	d.History = historyOf(t, tables[t.Name])
	traffic, trafficErr := awaitTraffic()
	d.Topic.Throughput = traffic.of(t.Name)
	d.Warning = q.warning(trafficErr)
	nodes := q.Metadata.Cluster.Nodes()
	if table := tables[t.Name]; table != nil {
		d.TableBytes = table.Bytes
		if table.Problem != "" {
			d.Warning = q.warning(errors.New("the table's sizes are missing: " + table.Problem))
		}
	}
	for _, u := range usage[t.Name] {
		if int(u.Partition)/paging.Size == paging.Page-1 {
			leader, _ := metadata.Leader(nodes, t.ID, u.Partition)
			d.Partitions = append(d.Partitions, partition{u, leader})
		}
	}
	if t.Config.StorageCompression != "none" {
		var plain, stored int64
		for _, s := range q.statuses(nodes, t.Name) {
			plain += s.ValueBytes
			stored += s.StoredValueBytes
		}
		d.Ratio = float64(plain) / float64(max(1, stored))
	}
	return d, nil
}
