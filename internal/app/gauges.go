package app

import (
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// gauges reads what a scrape reports about the parts. It reports nothing until Redis was reached.
type gauges struct{ current func() *parts }

func newMetrics(p *process, current func() *parts) *metrics.Metrics {
	o := p.opt
	g := gauges{current}
	var peers func() metrics.Peers
	if p.cfg.IsPeer() {
		peers = p.peerGauges
	}
	return metrics.New(metrics.Options{
		Version:     o.Version,
		MaxTopics:   o.Config.Metrics.MaxTopics,
		Topics:      g.topicNames,
		Partitions:  g.openPartitions,
		Groups:      g.groups,
		MaxGroups:   o.Config.Metrics.MaxGroups,
		Waiting:     g.waitingPartitions,
		Cache:       g.cacheUsage,
		RedisUp:     g.redisUp,
		RedisMemory: g.redisMemory,
		Peers:       peers,
		Backups:     newBackupGauges(current).backups,
	})
}

func (g gauges) redisUp() bool {
	p := g.current()
	return p != nil && p.localStore.Available()
}

// redisMemory lists the throttle's latest readings, except for primaries that do not report their memory.
func (g gauges) redisMemory() (list []metrics.RedisMemory) {
	p := g.current()
	if p == nil {
		return nil
	}

	machines := p.localStore.MachineMemory()
	for _, u := range p.memory.Usages() {
		if u.Used > 0 {
			list = append(list, metrics.RedisMemory{
				Shard: u.Shard, Used: u.Used, Limit: u.Limit, Machine: machines[u.Shard],
			})
		}
	}
	return list
}

// groups lists the groups with their lag.
func (g gauges) groups() []metrics.Group {
	p := g.current()
	if p == nil || p.kafka == nil {
		return nil
	}
	return p.kafka.knownGroups()
}

// topicNames lists the topics that exist.
func (g gauges) topicNames() []string {
	p := g.current()
	if p == nil {
		return nil
	}
	var names []string
	for _, t := range p.store.Topics.All() {
		names = append(names, t.Name)
	}
	return names
}

// openPartitions lists the cached bounds of the partitions.
func (g gauges) openPartitions() []metrics.Partition {
	p := g.current()
	if p == nil {
		return nil
	}
	var list []metrics.Partition
	p.logs.EachKnownBounds(func(ref partition.Ref, ends partition.Bounds) {
		list = append(list, metrics.Partition{
			Topic: ref.Topic, Partition: ref.Partition, LogStart: ends.LogStart, LogEnd: ends.LogEnd,
		})
	})
	return list
}

// waitingPartitions counts the partitions that wait for the remote tier.
func (g gauges) waitingPartitions() int {
	if p := g.current(); p != nil {
		return p.logs.Waiting()
	}
	return 0
}

// cacheUsage returns the memory of the batch cache.
func (g gauges) cacheUsage() metrics.CacheUsage {
	if p := g.current(); p != nil {
		return metrics.CacheUsage(p.logs.CacheUsage())
	}
	return metrics.CacheUsage{}
}
