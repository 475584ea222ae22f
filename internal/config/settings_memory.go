package config

import (
	"math"

	"github.com/korvet-io/korvet/internal/record"
)

const (
	memoryBudgetName    = "korvet.memory-budget"
	defaultMemoryBudget = 1 << 30
	minMemoryBudget     = 128 << 20
	tailCacheName       = "korvet.broker.tail-cache-bytes"

	// ReadAheadSlot is the memory that counts as one Fetch response that was read ahead.
	ReadAheadSlot = 2 << 20
)

// Memory is the memory budget and those shares of it that have no setting of their own.
type Memory struct {
	Limit            Bytes // for this process and its children together; 0 if it is unknown
	Budget           Bytes
	FetchResponses   Bytes
	ArrivingRequests Bytes // requests below 1 MiB while they are read
	Decompressed     Bytes // batches that wait to be appended
	ReadAhead        Bytes // a multiple of ReadAheadSlot
	Copying          Bytes
	L0Uploads        Bytes
	L0Cache          Bytes
	CacheBorrows     bool // the batch cache may exceed its share while other memory is idle
}

func memorySettings() []setting {
	return []setting{
		{name: memoryBudgetName, def: formatBytes(defaultMemoryBudget),
			field: func(c *Config) any { return &c.Memory.Budget }, check: between(minMemoryBudget, 1<<40),
			doc: "Total memory for requests, fetch responses, caches, copying and compaction, divided into " +
				"[shares](../guides/memory.md#the-broker). The default is at most the available memory, or a part " +
				"of it beside a child Redis. It also sets Go's soft memory limit, unless `GOMEMLIMIT` is set."},
	}
}

// memoryShares are the settings whose defaults scale with the budget, each with its largest value.
var memoryShares = map[string]int64{
	"korvet.broker.max-pending-bytes":                            math.MaxInt64,
	"korvet.broker.resume-pending-bytes":                         math.MaxInt64,
	tailCacheName:                                                math.MaxInt64,
	"korvet.broker.remote-log-index-file-cache-total-size-bytes": math.MaxInt64,
	"korvet.storage.remote.read-cache-bytes":                     math.MaxInt64,
	"korvet.storage.remote.iceberg.metadata-cache-bytes":         math.MaxInt64,
	"korvet.storage.remote.catalog.compare-bytes":                64 << 30,
	"korvet.storage.worker.compaction.memory-bytes":              1 << 40,
	sqlMemoryName:     1 << 40,
	sqlResultName:     64 << 20,
	sqlConcurrentName: 4,
}

// divideMemory scales every share that was not set explicitly from the default budget to the chosen one.
func (c *Config) divideMemory(chosen map[string]entry, values *Values) {
	m := &c.Memory
	scale := func(n int64) int64 { return n * int64(m.Budget>>20) / (defaultMemoryBudget >> 20) }
	m.FetchResponses = Bytes(scale(128 << 20))
	m.ArrivingRequests = Bytes(scale(44 << 20))
	m.Decompressed = Bytes(min(scale(64<<20), math.MaxInt32))
	m.ReadAhead = Bytes(min(scale(16), 10_000) * ReadAheadSlot)
	m.Copying = Bytes(scale(128 << 20))
	m.L0Uploads = Bytes(scale(32 << 20))
	m.L0Cache = Bytes(scale(48 << 20))

	_, cacheFixed := chosen[tailCacheName]
	m.CacheBorrows = !cacheFixed
	if m.Budget == defaultMemoryBudget {
		return
	}
	for name, largest := range memoryShares {
		if _, explicit := chosen[name]; explicit {
			continue
		}
		field := find(name).field(c)
		n, format := number(deref(field))
		text := format(min(max(scale(n), 1), largest))
		_ = assign(field, text) // a formatted value always parses
		values.put(Value{Name: name, Text: text, Origin: "from " + memoryBudgetName})
	}
}

// MemoryTotal is the sum of all shares. It equals the budget unless shares were set explicitly.
func (c *Config) MemoryTotal() Bytes {
	m := &c.Memory
	b := &c.Broker
	r := &c.Storage.Remote
	var total Bytes
	for _, share := range []Bytes{
		m.FetchResponses, m.ArrivingRequests, m.Decompressed, m.ReadAhead, m.Copying, m.L0Uploads, m.L0Cache,
		b.MaxPendingBytes, b.TailCacheBytes,
		r.IndexCache, r.ReadCache, r.Metadata, r.Catalog.CompareBytes, c.Storage.Worker.CompactionBytes,
	} {
		total += min(share, 1<<50) // the sum of unlimited shares must not overflow
	}
	return total
}

// MaxValueBytes bounds a stored value after decompression. Releases before 0.6.0 took any value within the batch limit.
func (c *Config) MaxValueBytes() int {
	return max(int(c.Broker.MaxBatchDecompressedBytes), record.MaxBytes)
}
