// Package tpch loads TPC-H's tables into auto tables without any option, from JSON and from CSV. All 22 queries must then
// give the answers that DuckDB gives on its own tables. DuckDB's tpch extension generates the data and has the queries.
package tpch
