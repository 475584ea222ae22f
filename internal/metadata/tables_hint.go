package metadata

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/rueidis"
)

// TableHint stores the latest known version of each table's metadata, so that a reader can find it without listing
// files. A hint may be outdated, or wrong after a Redis failover. It is safe for concurrent use.
type TableHint struct{ conn *conn }

// Hint returns the version hints of the registry's tables.
func (reg *TableRegistry) Hint() TableHint { return TableHint{reg.conn} }

// Hint returns the version hints for a command that commits to a table. timeout bounds each request.
func (r *Restorer) Hint(timeout time.Duration) TableHint {
	return TableHint{&conn{redis: r.Redis, keys: r.keys(), timeout: timeout}}
}

// Load returns the version that was stored last, or 0.
func (h TableHint) Load(ctx context.Context, location string) (int64, error) {
	r, err := h.conn.do(ctx, h.conn.redis.B().Get().Key(h.conn.keys.tableHint(location)).Build())
	if err != nil {
		return 0, fmt.Errorf("read version of table: %w", err)
	}
	n, err := r.AsInt64()
	if rueidis.IsRedisNil(err) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read version of table: %w", err)
	}
	return n, nil
}

// LoadAll is Load for several tables, in one round trip.
func (h TableHint) LoadAll(ctx context.Context, locations []string) ([]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, h.conn.timeout)
	defer cancel()

	keys := make([]string, len(locations))
	for i, location := range locations {
		keys[i] = h.conn.keys.tableHint(location)
	}
	replies, err := rueidis.MGet(h.conn.redis, ctx, keys)
	if err != nil {
		return nil, fmt.Errorf("read versions of tables: %w: %w", ErrUnavailable, err)
	}

	versions := make([]int64, len(keys))
	for i, key := range keys {
		reply := replies[key]
		versions[i], _ = reply.AsInt64() // A missing hint gives 0.
	}
	return versions, nil
}

// Store records a version. If Redis is full it removes the hint instead, so that readers ask the object store.
func (h TableHint) Store(ctx context.Context, location string, version int64) error {
	command := h.conn.redis.B().Set().Key(h.conn.keys.tableHint(location)).Value(strconv.FormatInt(version, 10)).Build()
	if _, err := h.conn.do(ctx, command); err != nil {
		if refusal, ok := errors.AsType[*rueidis.RedisError](err); ok && errors.Is(Refusal(refusal), ErrFull) {
			_, _ = h.conn.do(ctx, h.conn.redis.B().Del().Key(h.conn.keys.tableHint(location)).Build())
		}
		return fmt.Errorf("store version of table: %w", err)
	}
	return nil
}
