package direct

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// RedisMemory reads the memory usage of a Redis, and the partitions that it holds.
type RedisMemory struct {
	client rueidis.Client
	store  *redisstream.Store
}

// NewRedisMemory connects to a Redis.
func NewRedisMemory(r config.Redis, s config.Storage) (*RedisMemory, error) {
	options, err := backend.StreamOptions(r, s)
	if err != nil {
		return nil, err
	}
	client, err := backend.Client(r)
	if err != nil {
		return nil, err
	}
	store := redisstream.NewStore(redisio.Open(options, slog.New(slog.DiscardHandler)))
	return &RedisMemory{client: client, store: store}, nil
}

// Used is the memory in use on all primaries, in bytes.
func (m *RedisMemory) Used(ctx context.Context) (total int64, err error) {
	for _, node := range m.client.Nodes() {
		info, err := node.Do(ctx, node.B().Info().Section("memory").Build()).ToString()
		if err != nil {
			return 0, fmt.Errorf("read Redis's memory use: %w", err)
		}
		used, err := strconv.ParseInt(redisconn.InfoField(info, "used_memory"), 10, 64)
		if err != nil {
			return 0, errors.New("read Redis's memory use: INFO has no used_memory")
		}
		total += used
	}
	return total, nil
}

// Client returns the connection, which is valid until Close.
func (m *RedisMemory) Client() rueidis.Client { return m.client }

// Store returns the local tier, which is valid until Close.
func (m *RedisMemory) Store() *redisstream.Store { return m.store }

// Close ends the connections.
func (m *RedisMemory) Close() {
	m.store.Close()
	m.client.Close()
}

// MessagesRedis connects to the Redis for messages, for tools that take measurements there. The caller closes the
// client.
func MessagesRedis(c *config.Config) (client rueidis.Client, address string, err error) {
	client, err = backend.Client(c.Messages)
	return client, backend.RedisAddress(c.Messages), err
}
