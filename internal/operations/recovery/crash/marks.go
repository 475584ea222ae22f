package crash

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strconv"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/mark_stop.lua
var markStopLua string

// StopMarks are what a stopping broker writes to the servers with records, where those are not the one with its
// registration. Such a server can lose the broker's writes while the other remembers the clean stop.
type StopMarks struct {
	client rueidis.Client
	keys   []string
}

// NewStopMarks returns the marks in the Redis for records. A Cluster has one beside each shard marker, so that every
// shard has some, also after a resharding.
func NewStopMarks(client rueidis.Client, namespace string, isCluster bool) *StopMarks {
	key := namespace + ":storage:stops"
	if !isCluster {
		return &StopMarks{client: client, keys: []string{key}}
	}

	m := &StopMarks{client: client}
	for _, marker := range redisconn.ShardMarkerKeys(namespace) {
		m.keys = append(m.keys, redisconn.KeyBeside(marker, key))
	}
	return m
}

// Write marks a process's stop on every server.
func (m *StopMarks) Write(ctx context.Context, n metadata.Node) error {
	var writes rueidis.Commands
	for _, key := range m.keys {
		writes = append(writes,
			m.client.B().Eval().Script(markStopLua).Numkeys(1).Key(key).Arg(field(n.ID), n.BootID.String()).Build())
	}

	for _, reply := range m.client.DoMulti(ctx, writes...) {
		if err := reply.Error(); err != nil {
			return fmt.Errorf("mark the stop in the Redis for records: %w", err)
		}
	}
	return nil
}

// lastOnAll returns the boot id of the last process of a broker whose stop every server has, or uuid.Nil.
func (m *StopMarks) lastOnAll(ctx context.Context, broker int32) (uuid.UUID, error) {
	var reads rueidis.Commands
	for _, key := range m.keys {
		reads = append(reads, m.client.B().Hget().Key(key).Field(field(broker)).Build())
	}

	var boots []uuid.UUID
	for _, reply := range m.client.DoMulti(ctx, reads...) {
		mark, err := reply.ToString()
		if err != nil && !rueidis.IsRedisNil(err) {
			return uuid.Nil, fmt.Errorf("read the last stop in the Redis for records: %w", err)
		}
		boot, _ := uuid.Parse(mark) // A missing mark is uuid.Nil.
		boots = append(boots, boot)
	}
	return slices.MinFunc(boots, compareBoots), nil
}

func field(broker int32) string { return strconv.Itoa(int(broker)) }
