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
	Timeout       time.Duration
	MaxRows       int
	MaxBytes      Bytes
	MemoryBytes   Bytes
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
			doc: "How long a query may run."},
		{name: "korvet.sql.max-rows", def: "100000", field: func(c *Config) any { return &c.SQL.MaxRows },
			check: between(1, 100_000_000), doc: "The number of rows at which a result is cut off."},
		{name: sqlResultName, def: "16MB", field: func(c *Config) any { return &c.SQL.MaxBytes }, check: between(64<<10, 1<<30),
			doc: "The size, as JSON, at which a result is cut off. The default scales with `korvet.memory-budget`, up to 64MB."},
		{name: sqlMemoryName, def: "512MB", field: func(c *Config) any { return &c.SQL.MemoryBytes },
			check: between(minMemoryBudget/2, 1<<40),
			doc:   "[Memory](sql.md#limits) for all running queries together. The default is half of `korvet.memory-budget`."},
		{name: sqlConcurrentName, def: "4", field: func(c *Config) any { return &c.SQL.MaxConcurrent }, check: between(1, 256),
			doc: "Queries that a broker runs at a time. The default is lower if `korvet.memory-budget` is below 1GB."},
	}
}

// brokerMemory is MemoryTotal with what queries may take beyond it. They borrow half of it, which the broker rarely fills.
func (c *Config) brokerMemory() int64 {
	return int64(c.MemoryTotal() + max(c.SQL.MemoryBytes-c.Memory.Budget/2, 0))
}
