// Package tpch loads TPC-H's tables into auto tables without any option, from JSON and from CSV. All 22 queries must then
// give the answers that DuckDB gives on its own tables. Through the PostgreSQL port, they and TPC-DS's 99 queries
// must give a real PostgreSQL's answers. DuckDB's extensions generate the data and have the queries.
package tpch
