package config

import "time"

const (
	sqlMemoryName     = "korvet.sql.memory-bytes"
	sqlResultName     = "korvet.sql.max-bytes"
	sqlConcurrentName = "korvet.sql.max-concurrent"
)

// SQL configures the queries of the console and of /api/v1/sql.
type SQL struct {
	Enabled       string // auto, true or false
	DuckDBDir     string
	SpillDir      string
	Timeout       time.Duration
	StreamTimeout time.Duration
	MaxRows       int
	MaxBytes      Bytes
	MemoryBytes   Bytes
	SpillBytes    Bytes
	MaxConcurrent int
}

func sqlSettings() []setting {
	return []setting{
		{name: "korvet.sql.enabled", def: "auto", field: func(c *Config) any { return &c.SQL.Enabled },
			check: oneOf("auto", "true", "false"),
			doc: "Runs the [queries](sql.md) of the console's users. With `auto`, a broker whose kernel cannot confine a " +
				"query runs them only if it has no logins, and only for its own machine."},
		{name: "korvet.sql.duckdb-dir", field: func(c *Config) any { return &c.SQL.DuckDBDir },
			doc: "The folder that was given to `korvet duckdb install --dir`. If it is empty, the broker looks in that " +
				"command's default folders."},
		{name: "korvet.sql.timeout", def: "1m", field: func(c *Config) any { return &c.SQL.Timeout }, check: atLeast(1000),
			doc: "How long a query may run, and how long it may wait for its turn before that."},
		{name: "korvet.sql.stream-timeout", def: "1h", field: func(c *Config) any { return &c.SQL.StreamTimeout },
			check: atLeast(1000), doc: "How long a query with a [streamed result](sql.md#large-results), or one that refreshes a view, may run."},
		{name: "korvet.sql.max-rows", def: "100000", field: func(c *Config) any { return &c.SQL.MaxRows },
			check: between(1, 100_000_000),
			doc:   "The most rows of a result that the broker holds. A [larger one](sql.md#large-results) needs a stream."},
		{name: sqlResultName, def: "16MB", field: func(c *Config) any { return &c.SQL.MaxBytes }, check: between(64<<10, 1<<30),
			doc: "The largest result, as JSON, that the broker holds. The default scales with `korvet.memory-budget`, up to 64MB."},
		{name: sqlMemoryName, def: "512MB", field: func(c *Config) any { return &c.SQL.MemoryBytes },
			check: between(minMemoryBudget/2, 1<<40),
			doc:   "[Memory](sql.md#limits) for all running queries together. The default is half of `korvet.memory-budget`."},
		{name: "korvet.sql.spill-dir", field: func(c *Config) any { return &c.SQL.SpillDir },
			doc: "Where queries put the rows that do not fit into their memory. If it is empty, they use `spill` in the " +
				"data directory of a child Redis, or else the system's temporary directory."},
		{name: "korvet.sql.spill-bytes", def: "4GB", field: func(c *Config) any { return &c.SQL.SpillBytes },
			check: between(0, 1<<50), doc: "How much one query may put there, and how much the unread results of the " +
				"[PostgreSQL port](postgres.md#limits) may take together. 0 turns spilling off."},
		{name: sqlConcurrentName, def: "4", field: func(c *Config) any { return &c.SQL.MaxConcurrent }, check: between(1, 256),
			doc: "Queries that a broker runs at a time, of which one user gets all but one. The " +
				"default is lower if `korvet.memory-budget` is below 1GB."},
	}
}

// brokerMemory is MemoryTotal with what queries may take beyond it. They borrow half of it, which the broker rarely fills.
func (c *Config) brokerMemory() int64 {
	return int64(c.MemoryTotal() + max(c.SQL.MemoryBytes-c.Memory.Budget/2, 0))
}
