// Package system starts and stops the systems under test: korvet with its own Redis, and Apache Kafka if a script for
// it is available. All listen on loopback only.
package system

import (
	"context"
	"strconv"
	"strings"
)

// System is a Kafka broker under test. Its methods are not safe for concurrent use.
type System interface {
	Name() string
	// Open makes the broker ready for clients. It may start a new one or reuse the one from an earlier Open.
	Open(ctx context.Context) error
	// Cold ensures that the next read from offset 0 misses the broker's own cache, if it has one.
	Cold(ctx context.Context) error
	// Restart stops the broker gracefully, keeps its data and starts it again; began is called right before the start.
	Restart(ctx context.Context, began func()) error
	// Close frees what would disturb the measurement of another system.
	Close() error
	// Shutdown stops everything and removes the data.
	Shutdown() error
	// Address is the bootstrap server.
	Address() string
	// LoadAddress is the bootstrap server of producers and consumers: the TLS listener if there is one.
	LoadAddress() string
	// Processes returns the pids whose resources are measured, by role: broker or redis, or a Role in a cluster.
	Processes() map[string]int
	// TopicSettings are what a topic needs to leave nothing behind when it is deleted.
	TopicSettings() map[string]*string
}

// Role names a program, broker or redis, on one machine of a cluster.
func Role(program string, machine int) string { return program + "/" + strconv.Itoa(machine) }

// SplitRole is the reverse of Role. A role without a machine is on machine 0.
func SplitRole(role string) (program string, machine int) {
	program, number, _ := strings.Cut(role, "/")
	machine, _ = strconv.Atoi(number)
	return program, machine
}
