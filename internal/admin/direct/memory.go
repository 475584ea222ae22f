package direct

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// RedisMemory reads the memory usage of a Redis.
type RedisMemory struct {
	client rueidis.Client
}

// NewRedisMemory connects to a Redis.
func NewRedisMemory(r config.Redis) (*RedisMemory, error) {
	client, err := backend.Client(r)
	if err != nil {
		return nil, err
	}
	return &RedisMemory{client: client}, nil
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

// Close ends the connection.
func (m *RedisMemory) Close() { m.client.Close() }

// MessagesRedis connects to the Redis for messages, for tools that take measurements there. The caller closes the
// client.
func MessagesRedis(c *config.Config) (client rueidis.Client, address string, err error) {
	client, err = backend.Client(c.Messages)
	return client, backend.RedisAddress(c.Messages), err
}
