package config

import "time"

// Upkeep holds the settings of table maintenance.
type Upkeep struct {
	SnapshotMaxAge   time.Duration
	SnapshotMinCount int
	SnapshotMaxCount int
	OrphanMaxAge     time.Duration
	MergeEnabled     bool
	MergeMinFiles    int
	MergeLightFiles  int
}

func upkeepSettings() []setting {
	of := func(c *Config) *Upkeep { return &c.Storage.Remote.Upkeep }
	const group = "korvet.storage.remote.iceberg."
	const hour, year = 3_600_000, 366 * 86_400_000
	return []setting{
		{name: group + "snapshot-max-age", def: "120h",
			field: func(c *Config) any { return &of(c).SnapshotMaxAge }, check: between(hour, year),
			doc: "How long snapshots are kept. The table property `history.expire.max-snapshot-age-ms` overrides " +
				"it. See [table maintenance](tables.md#maintenance)."},
		{name: group + "snapshot-min-count", def: "10",
			field: func(c *Config) any { return &of(c).SnapshotMinCount }, check: between(1, 1000),
			doc: "Number of snapshots kept regardless of age, unless they hold rows that were removed longer ago than `snapshot-max-age`. " +
				"" +
				"The table property `history.expire.min-snapshots-to-keep` overrides it."},
		{name: group + "snapshot-max-count", def: "200",
			field: func(c *Config) any { return &of(c).SnapshotMaxCount }, check: between(1, 10_000),
			doc: "Maximum snapshots of a branch without its own retention; every commit rewrites their list. " +
				"The oldest also expire while the metadata file exceeds 512 KiB. Up to a fifth are " +
				"[checkpoints](../guides/querying.md#time-travel), which last until `snapshot-max-age`."},
		{name: group + "orphan-max-age", def: "72h",
			field: func(c *Config) any { return &of(c).OrphanMaxAge }, check: between(hour, year),
			doc: "Age at which unreferenced files in a table's directory are deleted. " +
				"It must exceed the longest time an engine takes between writing a file and committing it."},
		{name: group + "merge.enabled", def: "true", field: func(c *Config) any { return &of(c).MergeEnabled },
			doc: "Merges small adjacent data files and rewrites files that have deleted rows."},
		{name: group + "merge.min-files", def: "16",
			field: func(c *Config) any { return &of(c).MergeMinFiles }, check: between(2, 1000),
			doc: "Number of adjacent small files that are merged even below `target-file-size`. " +
				"A lower value means fewer files but more rewriting."},
		{name: group + "merge.max-light-files", def: "3",
			field: func(c *Config) any { return &of(c).MergeLightFiles }, check: between(0, 1000),
			doc: "Number of small files, at least 2, above which a light partition's files are merged into two. A " +
				"partition is light if its newest file is below 1/128 of `target-file-size`. 0 turns this off."},
	}
}
