// Package clusterinfo describes an installation's brokers, Redis shards, partition leaders and storage workers. It only
// reads Redis, so it also works while no broker runs.
package clusterinfo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// Source is the Redis of an installation.
type Source struct {
	Namespace  string
	Stale      time.Duration // korvet.broker.stale-after
	Metadata   rueidis.Client
	Messages   *redisstream.Store
	Durability durability.Source
}

// Info is the state of an installation. Its lists are sorted and never nil.
type Info struct {
	ClusterID  string             `json:"cluster_id"`
	Format     int                `json:"format"`
	Brokers    []Broker           `json:"brokers"`
	Shards     []Shard            `json:"shards"`
	Topics     []Topic            `json:"topics"`
	Workers    []Worker           `json:"workers"`
	Durability *durability.Report `json:"durability"`
	// Problems names what could not be read, and is therefore missing above.
	Problems []string `json:"problems"`
}

// Broker is a broker that runs, or that ended without leaving the cluster.
type Broker struct {
	ID             int32  `json:"id"`
	Address        string `json:"address"`
	Live           bool   `json:"live"`
	HeartbeatAgeMs int64  `json:"heartbeat_age_ms"`
	Partitions     int    `json:"partitions"` // that it leads
}

// Shard is a Redis primary that holds records.
type Shard struct {
	Address    string `json:"address"`
	Reachable  bool   `json:"reachable"`
	UsedBytes  int64  `json:"used_bytes"`
	MaxBytes   int64  `json:"max_bytes"` // 0 without a limit
	Partitions int    `json:"partitions"`
}

// Topic is the placement of a topic's partitions.
type Topic struct {
	Name       string      `json:"topic"`
	Partitions []Partition `json:"partitions"`
}

// Partition is the placement of one partition.
type Partition struct {
	Partition int32  `json:"partition"`
	Leader    int32  `json:"leader"` // -1 while no broker is live
	Shard     string `json:"shard"`  // empty while no primary is known
}

// Worker is a storage worker.
type Worker struct {
	// Name is the broker's id, or "worker" without one, then a slash and the boot id.
	Name    string `json:"name"`
	Live    bool   `json:"live"`
	Buckets int    `json:"buckets"`
	Failure string `json:"failure,omitempty"`
}

func newInfo() *Info {
	return &Info{Brokers: []Broker{}, Shards: []Shard{}, Topics: []Topic{}, Workers: []Worker{}, Problems: []string{}}
}

// WithoutPrimary describes a replicated cluster whose Redis cannot be read.
func WithoutPrimary(p *durability.Peers) *Info {
	info := newInfo()
	info.Durability = p.Report()
	info.Problems = []string{"brokers, topics and losses cannot be read without a primary"}
	return info
}

// Restrict prepares the description for a client: it leaves out the topics that are not visible, and masks secrets.
func (info *Info) Restrict(visible func(topic string) bool) {
	info.Topics = slices.DeleteFunc(info.Topics, func(t Topic) bool { return !visible(t.Name) })
	info.Durability.HideTopics(visible)

	for i, w := range info.Workers {
		info.Workers[i].Failure = redact.Text(w.Failure)
	}
	for i, problem := range info.Problems {
		info.Problems[i] = redact.Text(problem)
	}
}

// Read describes the installation. Its parts are read concurrently, so that an unreachable shard hides only what it holds.
func (s Source) Read(ctx context.Context) *Info {
	info := newInfo()
	var installation metadata.InstallationMarker
	var brokers metadata.Brokers
	var topics map[string]*metadata.Topic
	reads := []func() error{
		func() (err error) {
			installation, err = metadata.ReadInstallationMarker(ctx, s.Metadata, s.Namespace)
			return err
		},
		func() (err error) {
			brokers, err = metadata.ReadBrokers(ctx, s.Metadata, s.Namespace, s.Stale)
			return err
		},
		func() (err error) { topics, err = metadata.ReadTopics(ctx, s.Metadata, s.Namespace); return err },
		func() error { return s.readWorkers(ctx, info) },
		func() (err error) { info.Durability, err = s.Durability.Read(ctx); return err },
	}
	for i, address := range s.Messages.Shards() {
		info.Shards = append(info.Shards, Shard{Address: address})
		reads = append(reads, func() error { return s.readShard(ctx, &info.Shards[i]) })
	}
	errs := make([]error, len(reads))
	var running sync.WaitGroup
	for i, read := range reads {
		running.Go(func() { errs[i] = read() })
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			info.Problems = append(info.Problems, err.Error())
		}
	}
	info.ClusterID, info.Format = installation.ClusterID, installation.Format
	s.place(info, brokers, topics)
	return info
}

func (s Source) readShard(ctx context.Context, shard *Shard) (err error) {
	shard.UsedBytes, shard.MaxBytes, err = s.Messages.MemoryOf(ctx, shard.Address)
	if err != nil {
		return fmt.Errorf("shard %s: %w", shard.Address, err)
	}
	shard.Reachable = true
	return nil
}

func (s Source) readWorkers(ctx context.Context, info *Info) error {
	workers, nowMs, err := leases.Store{Client: s.Messages.Client}.Workers(ctx, leases.Key(s.Namespace))
	for _, w := range workers {
		info.Workers = append(info.Workers, Worker{Name: w.Owner, Live: w.UntilMs > nowMs, Buckets: w.Buckets, Failure: w.Failure})
	}
	return err
}

// place adds the topics and brokers, and counts the partitions of each broker and shard.
func (s Source) place(info *Info, brokers metadata.Brokers, topics map[string]*metadata.Topic) {
	led := map[int32]int{}
	held := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		topic := Topic{Name: name, Partitions: []Partition{}}
		for i := range topics[name].Partitions {
			shard := s.Messages.ShardOf(redisstream.StreamKey(s.Namespace, name, i))
			p := Partition{Partition: i, Leader: -1, Shard: info.Durability.Server(shard)}
			if id, ok := metadata.Leader(brokers.Live, topics[name].ID, i); ok {
				p.Leader = id
			}
			led[p.Leader]++
			held[p.Shard]++
			topic.Partitions = append(topic.Partitions, p)
		}
		info.Topics = append(info.Topics, topic)
	}
	for i, n := range slices.Concat(brokers.Live, brokers.Silent) {
		info.Brokers = append(info.Brokers, Broker{
			ID: n.ID, Address: net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))), Live: i < len(brokers.Live),
			HeartbeatAgeMs: max(0, brokers.NowMs-n.SeenMs), Partitions: led[n.ID],
		})
	}
	slices.SortFunc(info.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	for i := range info.Shards {
		shard := &info.Shards[i]
		shard.Address = info.Durability.Server(shard.Address)
		shard.Partitions = held[shard.Address]
	}
}
