package config

import "time"

// Compression is how values are stored in the local tier.
type Compression struct {
	Codec         string // default for new topics
	SampleRecords int    // values sampled to train a dictionary
	Retrain       time.Duration
}

// storageCodecs checks a value of storage.compression.type.
var storageCodecs = oneOf("none", "gzip", "snappy", "lz4", "zstd")

// compressionSettings returns the rows for the layout and compression of stored values.
func compressionSettings() []setting {
	of := func(c *Config) *Compression { return &c.Storage.Compression }
	const group = "korvet.storage.local.compression."
	return []setting{
		layoutSetting(),
		{name: group + "codec", def: "none", field: func(c *Config) any { return &of(c).Codec }, check: storageCodecs,
			doc: "Default codec for the values of new topics in Redis: none, gzip, snappy, lz4 or zstd. " +
				"Existing topics keep theirs."},
		{name: group + "dictionary.sample-records", def: "1000",
			field: func(c *Config) any { return &of(c).SampleRecords }, check: between(100, 100_000),
			doc: "Number of values sampled to train a zstd dictionary."},
		{name: group + "dictionary.retrain-interval", def: "1h",
			field: func(c *Config) any { return &of(c).Retrain }, check: atLeast(1),
			doc: "Minimum time between a topic's dictionary trainings, including failed ones."},
	}
}
