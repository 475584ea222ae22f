// Package answers compares the answers of the PostgreSQL port with those of a real PostgreSQL that has the same rows.
package answers
