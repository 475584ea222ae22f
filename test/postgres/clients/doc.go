// Package clients tests the PostgreSQL port with real clients, each with its default options, and runs the recipes of
// docs/guides/postgres.md.
package clients
