package metadata

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// topicCache is the in-memory copy of korvet:topics. Readers take no lock.
type topicCache struct {
	conn   *conn
	schema *topicconfig.Schema
	// inBroker is set if this process leads logs. Any other leaves forgotten topics to the brokers and the recovery file.
	inBroker bool

	mu      sync.Mutex // serializes changes of current, and guards decoded
	current atomic.Pointer[topicSnapshot]
	decoded decodedEntries[*Topic]
}

func newTopicCache(conn *conn, opt Options) *topicCache {
	c := &topicCache{conn: conn, schema: opt.Schema, inBroker: !opt.NoBroker}
	c.current.Store(&topicSnapshot{})
	return c
}

func (c *topicCache) snapshot() *topicSnapshot { return c.current.Load() }

// putEncoded decodes a topic's entry, caches the topic and returns it.
func (c *topicCache) putEncoded(name, encoded string, change revisionChange) (*Topic, error) {
	t, err := c.decode(name, encoded)
	if err != nil {
		return nil, err
	}
	c.put(name, t, change)
	return t, nil
}

// put caches a topic, or removes it if t is nil. An older version or incarnation never replaces a newer one.
func (c *topicCache) put(name string, t *Topic, change revisionChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cur := c.snapshot()
	if t != nil {
		t.Config = c.schema.Effective(t.Name, t.Configs) // the dynamic defaults may have changed since it was decoded
	}
	if cached := cur.byName[name]; cached != nil && t != nil && cached.newerThan(t) {
		t = cached
	}
	c.current.Store(cur.with(name, t, change.appliedTo(cur.revision)))
}

func (t *Topic) newerThan(o *Topic) bool {
	if t.ID != o.ID {
		return t.ID.String() > o.ID.String()
	}
	return t.Version > o.Version
}

// remove applies this process's deletion of a topic, unless another incarnation is cached by now.
func (c *topicCache) remove(t *Topic, change revisionChange) {
	if cached := c.snapshot().byName[t.Name]; cached == nil || cached.ID == t.ID {
		c.put(t.Name, nil, change)
	}
}

// evict drops an incarnation that turned out to be deleted, so that the next lookup of its name goes to Redis.
func (c *topicCache) evict(t *Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cur := c.snapshot()
	if cached := cur.byName[t.Name]; cached != nil && cached.ID == t.ID {
		c.current.Store(cur.with(t.Name, nil, cur.revision))
	}
}

// setDefaults changes the dynamic defaults in the schema and resolves every topic's settings again.
func (c *topicCache) setDefaults(defaults topicconfig.Dynamic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.schema.SetDynamic(defaults)
	c.decoded = decodedEntries[*Topic]{}
	c.current.Store(c.snapshot().resolved(c.schema))
}

// refresh reloads the topics if any have changed.
func (c *topicCache) refresh(ctx context.Context) error {
	revision, _, err := c.conn.readField(ctx, c.conn.keys.topics(), revisionField)
	if err != nil {
		return fmt.Errorf("read topics' revision: %w", err)
	}
	if c.hasRevision(revision) {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasRevision(revision) { // of many callers that noticed the same change, only the first reloads
		return nil
	}
	return c.reloadLocked(ctx)
}

func (c *topicCache) hasRevision(revision string) bool {
	cur := c.snapshot()
	return isCurrent(cur.revision, revision, len(cur.all))
}

// reload replaces the cached topics, and logs and skips invalid entries. It holds the lock while it reads, so that it
// cannot overwrite a later change.
func (c *topicCache) reload(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reloadLocked(ctx)
}

func (c *topicCache) reloadLocked(ctx context.Context) error {
	c.decoded.beginReload()
	decode := func(name, encoded string) (*Topic, error) { return c.decoded.get(name, encoded, c.decode) }

	stored, err := c.readAll(ctx, decode)
	if err != nil {
		return err
	}
	if forgotten := c.snapshot().forgotten(stored.lastID); len(forgotten) > 0 && c.inBroker {
		if err := c.storeAgain(ctx, forgotten); err != nil {
			return err
		}
		stored, err = c.readAll(ctx, decode)
		if err != nil {
			return err
		}
	}

	for _, err := range stored.invalid {
		c.conn.log.Warn("ignoring an invalid topic entry", "key", c.conn.keys.topics(), "error", err)
	}
	c.current.Store(newTopicSnapshot(stored.topics, stored.revision))
	return nil
}

// storedTopics is the content of korvet:topics.
type storedTopics struct {
	topics           []*Topic
	invalid          []error // one for each entry that is no valid topic
	revision, lastID string
}

func (c *topicCache) readAll(ctx context.Context, decode func(name, encoded string) (*Topic, error)) (storedTopics, error) {
	entries, err := c.conn.readHash(ctx, c.conn.keys.topics())
	if err != nil {
		return storedTopics{}, fmt.Errorf("read topics: %w", err)
	}

	stored := storedTopics{revision: entries[revisionField], lastID: entries[lastIDField]}
	for name, encoded := range entries {
		if strings.HasPrefix(name, ":") {
			continue
		}
		if t, err := decode(name, encoded); err != nil {
			stored.invalid = append(stored.invalid, err)
		} else {
			stored.topics = append(stored.topics, t)
		}
	}
	return stored, nil
}

// decode is decodeTopic for an entry that must be the topic with the given name.
func (c *topicCache) decode(name, encoded string) (*Topic, error) {
	t, err := decodeTopic(c.schema, encoded)
	if err == nil && t.Name != name {
		err = fmt.Errorf("decode topic: entry %q holds topic %q", name, t.Name)
	}
	return t, err
}

// maxPartitions is more than any topic can be created with. An entry that exceeds it was not written by a broker, and
// a response that lists its partitions would exhaust memory.
const maxPartitions = 1_000_000

// decodeTopic parses and validates a topic's JSON, and resolves its settings.
func decodeTopic(schema *topicconfig.Schema, encoded string) (*Topic, error) {
	t := &Topic{}
	if err := json.Unmarshal([]byte(encoded), t); err != nil {
		return nil, fmt.Errorf("decode topic: %w", err)
	}
	if t.Name == "" || t.ID == uuid.Nil || t.Partitions < 1 || t.Partitions > maxPartitions {
		return nil, fmt.Errorf("decode topic: name %q, id %s, %d partitions", t.Name, t.ID, t.Partitions)
	}
	t.Config = schema.Effective(t.Name, t.Configs)
	return t, nil
}

func encodeTopic(t *Topic) (string, error) {
	b, err := json.Marshal(t)
	if err != nil {
		return "", fmt.Errorf("encode topic: %w", err)
	}
	return string(b), nil
}
