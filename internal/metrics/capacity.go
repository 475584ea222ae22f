package metrics

import "github.com/prometheus/client_golang/prometheus"

// RedisMemory is the latest reading of one primary's memory, in bytes.
type RedisMemory struct {
	Shard                string
	Used, Limit, Machine int64
}

// memoryCollector collects at scrape time, so that a former primary leaves no stale series.
type memoryCollector struct {
	source               func() []RedisMemory
	used, limit, machine *prometheus.Desc
}

func (m *Metrics) addRedisMemory(source func() []RedisMemory) {
	m.registry.MustRegister(&memoryCollector{
		source: source,
		used: m.describeGauge("korvet_redis_memory_used_bytes",
			"Memory that counts towards maxmemory in a Redis primary that holds records; shard is its address, or "+
				"lists the members of a replicated cluster. Every process reports it, so aggregate it with max.", "shard"),
		limit: m.describeGauge("korvet_redis_memory_limit_bytes",
			"The maxmemory of a Redis primary, or 0 if it has none or hides it.", "shard"),
		machine: m.describeGauge("korvet_redis_memory_machine_bytes",
			"Memory of a Redis primary's machine, regardless of a container's limit, or 0 if Redis hides it.", "shard"),
	})
}

// Describe implements prometheus.Collector.
func (c *memoryCollector) Describe(to chan<- *prometheus.Desc) {
	to <- c.used
	to <- c.limit
	to <- c.machine
}

// Collect implements prometheus.Collector.
func (c *memoryCollector) Collect(to chan<- prometheus.Metric) {
	for _, r := range c.source() {
		to <- prometheus.MustNewConstMetric(c.used, prometheus.GaugeValue, float64(r.Used), r.Shard)
		to <- prometheus.MustNewConstMetric(c.limit, prometheus.GaugeValue, float64(r.Limit), r.Shard)
		to <- prometheus.MustNewConstMetric(c.machine, prometheus.GaugeValue, float64(r.Machine), r.Shard)
	}
}

// disks describes the file systems that hold this process's data.
type disks struct{ free, size, reserve *prometheus.GaugeVec }

func newDisks(m *Metrics) disks {
	return disks{
		free: m.gauge("korvet_disk_free_bytes",
			"Free space on a disk; directory is data (the child Redis, and any tables beside it) or tables (a file:// "+
				"store elsewhere).", "directory"),
		size: m.gauge("korvet_disk_size_bytes", "Size of a disk.", "directory"),
		reserve: m.gauge("korvet_disk_reserve_bytes",
			"Free space below which records are refused, or 0. Producers are slowed down below twice as much.",
			"directory"),
	}
}

// DiskSpace records a reading of a directory's disk, in bytes. A size of 0 means that it cannot be measured.
func (m *Metrics) DiskSpace(directory string, free, size, reserve int64) {
	d := &m.disks
	for gauge, bytes := range map[*prometheus.GaugeVec]int64{d.free: free, d.size: size, d.reserve: reserve} {
		if size == 0 {
			gauge.DeleteLabelValues(directory)
		} else {
			gauge.WithLabelValues(directory).Set(float64(bytes))
		}
	}
}
