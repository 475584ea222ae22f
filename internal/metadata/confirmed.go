package metadata

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Confirmed is the part of the cached metadata that Redis's replicas have. The caches can also hold a change that a
// failover will undo, such as a deletion or a shorter retention, and no such change may reach the object store.
//
// Its methods wait for the replicas once after each change, and otherwise send no command.
type Confirmed struct {
	conn    *conn
	topics  *topicCache
	configs *Configs
	tables  *TableRegistry

	lastTopics atomic.Pointer[topicSnapshot]
	lastTables atomic.Pointer[tableSnapshot]
	failing    atomic.Bool
}

func newConfirmed(conn *conn, topics *topicCache, configs *Configs, tables *TableRegistry) *Confirmed {
	c := &Confirmed{conn: conn, topics: topics, configs: configs, tables: tables}
	c.lastTopics.Store(&topicSnapshot{})

	// The first question about a shard starts the count of its replicas. If that came while the shard is down, nobody
	// could tell that it has none, and no topic would be confirmed until it returns.
	if replicas := redisconn.ReplicasOf(conn.redis); replicas != nil {
		for _, key := range []string{conn.keys.configs(), conn.keys.topics(), conn.keys.tables()} {
			replicas.Awaited(key)
		}
	}
	return c
}

// Topics is Topics.All without the topics whose creation or effective settings are not confirmed.
func (c *Confirmed) Topics() []*Topic {
	confirmed, err := c.confirmTopics(context.Background())
	c.report(err)
	if err == nil {
		return confirmed.all
	}

	last := c.lastTopics.Load()
	changed := func(t *Topic) bool { return !reflect.DeepEqual(t, last.byID[t.ID]) }
	return slices.DeleteFunc(slices.Clone(c.topics.snapshot().all), changed)
}

// DroppedTables is TableRegistry.DroppedTables, or empty if that is not confirmed.
func (c *Confirmed) DroppedTables() []Table {
	if len(c.tables.DroppedTables()) == 0 {
		return nil
	}

	confirmed, err := c.confirmTables(context.Background())
	c.report(err)
	if err != nil {
		return nil
	}
	return confirmed.dropped
}

// EnsureTable is TableRegistry.EnsureTable for a caller that creates the table in the store. A table without a topic
// and an entry in Redis would look like one that Redis has forgotten.
func (c *Confirmed) EnsureTable(ctx context.Context, topic *Topic) (Table, error) {
	table, err := c.tables.EnsureTable(ctx, topic)
	if err != nil || table.MayHave(0) {
		return table, err
	}

	topics, err := c.confirmTopics(ctx)
	if err != nil {
		return Table{}, err
	}
	tables, err := c.confirmTables(ctx)
	if err != nil {
		return Table{}, err
	}

	if topics.byID[topic.ID] == nil || tables.byTopic[topic.ID].Location != table.Location {
		return Table{}, fmt.Errorf("reserve table of topic %s: %w", topic.Name, ErrUnknownTopic)
	}
	return table, nil
}

func (c *Confirmed) confirmTopics(ctx context.Context) (*topicSnapshot, error) {
	s := c.topics.snapshot()
	if s == c.lastTopics.Load() {
		return s, nil
	}

	// A topic's effective settings come from both keys, which may be on different shards.
	err := c.read(ctx, c.conn.keys.configs(), c.configs.refresh, func() error {
		return c.read(ctx, c.conn.keys.topics(), c.topics.refresh, func() error {
			s = c.topics.snapshot()
			return nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("confirm topics: %w: %w", ErrUnavailable, err)
	}

	c.lastTopics.Store(s)
	return s, nil
}

func (c *Confirmed) confirmTables(ctx context.Context) (*tableSnapshot, error) {
	s := c.tables.current.Load()
	if s == c.lastTables.Load() {
		return s, nil
	}

	err := c.read(ctx, c.conn.keys.tables(), c.tables.refresh, func() error {
		s = c.tables.current.Load()
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("confirm tables: %w: %w", ErrUnavailable, err)
	}

	c.lastTables.Store(s)
	return s, nil
}

// read calls use, which reads the cache of a key, and waits until the replicas have what it saw. The cache is refreshed
// first, because it may come from an earlier primary.
func (c *Confirmed) read(ctx context.Context, key string, refresh func(context.Context) error, use func() error) error {
	replicas := redisconn.ReplicasOf(c.conn.redis)
	if replicas == nil || !replicas.Awaited(key) {
		return use()
	}

	ctx, cancel := context.WithTimeout(ctx, c.conn.timeout)
	defer cancel()
	return redisconn.Durably(ctx, c.conn.redis, key, func() error {
		if err := refresh(ctx); err != nil {
			return err
		}
		return use()
	})
}

// report logs when confirmations begin to fail.
func (c *Confirmed) report(err error) {
	wasFailing := c.failing.Swap(err != nil)
	if err != nil && !wasFailing {
		c.conn.log.Warn("the storage worker leaves changed topics alone until Redis's replicas have the change",
			"error", err)
	}
}
