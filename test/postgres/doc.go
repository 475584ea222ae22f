// Package postgres tests the protocol, the limits and the security of a broker's PostgreSQL port. Its subpackages test
// the port with real clients, and against a real PostgreSQL.
package postgres
