package console

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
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
	RetentionMs int64  `json:"retention_ms"`
	Overflowed  bool   `json:"overflowed,omitempty" doc:"The topic was tiered because Redis ran short of memory."`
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
		s.Policy = &topicPolicy{c.Layout.String(), c.StorageCompression, c.Compact, c.RetentionMs, c.Overflowed}
		if !c.Delete {
			s.Policy.RetentionMs = -1
		}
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

type topicChange struct {
	Partitions int32              `json:"partitions,omitempty"`
	Configs    map[string]*string `json:"configs,omitempty"`
	Append     map[string]string  `json:"append_configs,omitempty" doc:"Adds entries to the lists of settings. Only for an existing topic."`
	Table      string             `json:"table,omitempty" doc:"Adds the settings of a table: auto, json, schema, debezium, debezium-flat or raw."`
}

// settings parses the configs, and adds those that the table needs.
func (c topicChange) settings() (configs map[string]*string, warnings []string, err error) {
	configs, warnings, err = parseConfigs(c.Configs)
	if err != nil || c.Table == "" {
		return configs, warnings, err
	}
	needed, err := topicconfig.TableSettings(c.Table)
	if err != nil {
		return nil, nil, invalid("%v", err)
	}
	for name, value := range needed {
		if given, ok := configs[name]; ok && (given == nil || *given != value) {
			return nil, nil, invalid("a table of the kind %s sets %s=%s, which a setting contradicts", c.Table, name, value)
		}
		configs[name] = &value
	}
	return configs, warnings, nil
}

type newTopic struct {
	Name string `json:"topic"`
	topicChange
}

type changedTopic struct {
	topics.Result
	Warnings []string `json:"warnings,omitempty" doc:"Values that were stored, but are probably not what was meant."`
}

func (c changedTopic) withBrokerWarning() changedTopic {
	if c.Warning != "" {
		c.Warnings = append(c.Warnings, c.Warning)
	}
	return c
}

func createTopic(q *request, t newTopic) (c changedTopic, err error) {
	if len(t.Append) > 0 {
		return c, invalid("a new topic has no settings to append to: send configs")
	}

	o := topics.CreateOptions{Partitions: t.Partitions, ReplicationFactor: -1}
	o.Configs, c.Warnings, err = t.settings()
	if err != nil {
		return c, err
	}
	c.Result, err = only(topics.Create(q.ctx, q.admin, []string{units.Trim(t.Name)}, o))
	return c.withBrokerWarning(), err
}

func alterTopic(q *request, change topicChange) (c changedTopic, err error) {
	if change.Partitions == 0 && len(change.Configs)+len(change.Append) == 0 && change.Table == "" {
		return c, invalid("nothing to change: send partitions, configs or table")
	}
	change.Configs, c.Warnings, err = change.settings()
	if err != nil {
		return c, err
	}
	o := topics.AlterOptions{Partitions: change.Partitions}
	for name, value := range change.Configs {
		op := kadm.SetConfig
		if value == nil {
			op = kadm.DeleteConfig
		}
		o.Configs = append(o.Configs, kadm.AlterConfig{Op: op, Name: name, Value: value})
	}
	for name, entries := range change.Append {
		o.Configs = append(o.Configs, kadm.AlterConfig{Op: kadm.AppendConfig, Name: name, Value: &entries})
	}
	names := []string{q.http.PathValue("topic")}
	losses := topics.HistoryLostByAlter(q.ctx, q.kafka, names, o.Configs)
	results, err := topics.Alter(q.ctx, q.admin, names, o)
	c.Result, err = only(losses.AddTo(results), err)
	return c.withBrokerWarning(), err
}

func deleteTopic(q *request) (topics.Result, error) {
	names := []string{q.http.PathValue("topic")}
	losses := topics.HistoryLostByDelete(q.ctx, q.kafka, names)
	results, err := topics.Delete(q.ctx, q.admin, names, false)
	return only(losses.AddTo(results), err)
}

// only unwraps the results of an admin operation on one resource.
func only[T any](results []T, err error) (result T, _ error) {
	if err != nil {
		return result, err
	} else if len(results) == 0 {
		return result, errors.New("the broker's response has no result")
	}
	return results[0], nil
}
