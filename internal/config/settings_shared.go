package config

import "time"

// Shared holds the settings of topics with storage.layout=shared.
type Shared struct {
	FlushInterval time.Duration
	InlineBytes   Bytes
	UploadEpoch   time.Duration
	Grace         time.Duration
	MaxBacklog    Bytes
}

func sharedSettings() []setting {
	of := func(c *Config) *Shared { return &c.Storage.Shared }
	const group = "korvet.storage.shared."
	return []setting{
		{name: group + "flush-interval", def: "250ms",
			field: func(c *Config) any { return &of(c).FlushInterval }, check: between(1, 10_000),
			doc: "How long batches of [shared topics](../concepts/layouts.md#the-shared-layout) are gathered into one L0 object. " +
				"A shorter time lowers produce latency and costs more PUTs."},
		{name: group + "inline-bytes", def: "256MB",
			field: func(c *Config) any { return &of(c).InlineBytes }, check: atLeast(0),
			doc: "Memory of each Redis primary, and at most 40 % of its `maxmemory`, up to which shared topics store " +
				"[small batches inline](../concepts/layouts.md#inline-batches) when waiting for uploads would limit " +
				"their producer. 0 sends every batch to L0. Use one value for all brokers and workers."},
		{name: group + "epoch", def: "10m",
			field: func(c *Config) any { return &of(c).UploadEpoch }, check: between(1000, 86_400_000),
			doc: "L0 objects uploaded within one epoch are deleted together. " +
				"It is also the interval between rounds of collection."},
		{name: group + "collection-grace", def: "1h",
			field: func(c *Config) any { return &of(c).Grace }, check: between(1000, 30*86_400_000),
			doc: "How long unreferenced L0 objects are kept. " +
				"It must exceed the lag of Redis's replicas and the difference between the clocks of Redis servers."},
		{name: group + "max-backlog-bytes", def: "512GB",
			field: func(c *Config) any { return &of(c).MaxBacklog }, check: atLeast(1 << 10),
			doc: "Limit on the L0 objects of all brokers that wait for reconciliation. Producers of shared topics " +
				"are slowed from 75 % of it, and get a retriable error at the limit. " +
				"Allow for at least one hour of traffic."},
	}
}
