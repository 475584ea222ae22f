package main

var sqlMetrics = []metric{
	{"sql.fresh.api", "SQL: acknowledgement to result, by the API", milliseconds, false},
	{"sql.fresh.api.first", "SQL: acknowledgement to result, in a user's first query", milliseconds, false},
	{"sql.fresh.local", "SQL: acknowledgement to result, by korvet sql", milliseconds, false},
	{"sql.group.api", "SQL: GROUP BY, by the API", milliseconds, false},
	{"sql.group.local", "SQL: GROUP BY, by korvet sql", milliseconds, false},
	{"sql.warm.api", "SQL: GROUP BY while records arrive, by the API", milliseconds, false},
	{"sql.warm.duckdb", "SQL: GROUP BY by a warm DuckDB on the table's files", milliseconds, false},
	{"sql.updated", "SQL: GROUP BY on a compacted table after updates", milliseconds, false},
	{"sql.inserted", "SQL: GROUP BY on a compacted table without deleted rows", milliseconds, false},
	{"sql.tpch.api", "SQL: TPC-H's CPU time, by the API", seconds, false},
	{"sql.tpch.duckdb", "SQL: TPC-H's CPU time, by DuckDB on its own Parquet files", seconds, false},
	{"sql.p99.alone", "SQL: producers' p99 without queries", milliseconds, false},
	{"sql.p99.beside", "SQL: producers' p99 beside the most queries allowed", milliseconds, false},
	{"sql.idle.memory", "SQL: anonymous memory of a broker that nobody queries", megabytes, false},
	{"sql.idle.children", "SQL: its child processes besides Redis", count, false},
}

func (j *targetSet) sql() {
	for _, system := range []string{"default", "default-batch"} {
		ratio := func(name, metric, base string, shape scenario, wanted float64, unit string) {
			ours, _ := j.median(system, metric, shape)
			if theirs, measured := j.median(system, base, shape); measured {
				j.add(system+": "+name, ours/theirs, wanted, false, unit)
			}
		}
		ratio("acknowledgement to result", "sql.fresh.api", "sql.fresh.local", scenario{}, 0.5, "of korvet sql")
		ratio("GROUP BY", "sql.group.api", "sql.group.local", scenario{}, 1.3, "of korvet sql")
		ratio("GROUP BY while records arrive", "sql.warm.api", "sql.warm.duckdb", scenario{}, 1.3, "of a warm DuckDB")
		ratio("a compacted table after updates", "sql.updated", "sql.inserted", scenario{}, 1.5, "of one without")
		ratio("TPC-H's CPU time", "sql.tpch.api", "sql.tpch.duckdb", scenario{}, 1.5, "of DuckDB on its own files")
		ratio("producers' p99 beside queries", "sql.p99.beside", "sql.p99.alone", steadyShape, 2, "of the usual")

		if children, measured := j.median(system, "sql.idle.children", scenario{}); measured {
			j.add(system+": without queries", children, 0, false, "extra processes")
		}
	}
}
