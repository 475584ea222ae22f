package metadata

import (
	"context"
	"fmt"
	"strconv"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Topics finds, creates, alters and deletes topics. Reads are served from memory, and fall back to Redis on a miss.
type Topics struct {
	conn      *conn
	cache     *topicCache
	deletions *Deletions
	tables    *TableRegistry

	caughtUp   func() bool
	logServers func() string
}

func newTopics(conn *conn, cache *topicCache, deletions *Deletions, tables *TableRegistry, opt Options) *Topics {
	return &Topics{
		conn: conn, cache: cache, deletions: deletions, tables: tables,
		caughtUp: opt.CaughtUp, logServers: opt.LogServers,
	}
}

// All returns the cached topics, sorted by name. The caller must not modify the result.
func (ts *Topics) All() []*Topic { return ts.cache.snapshot().all }

// RefreshTopics brings All up to date.
func (ts *Topics) RefreshTopics(ctx context.Context) error { return ts.cache.refresh(ctx) }

// ReadAll reads all topics from Redis. Unlike All it is never stale, and fails if it cannot decode an entry, so a
// caller may conclude that any other topic does not exist, even after a failover.
func (ts *Topics) ReadAll(ctx context.Context) (topics []*Topic, err error) {
	var stored storedTopics
	err = redisconn.Durably(ctx, ts.conn.redis, ts.conn.keys.topics(), func() (err error) {
		stored, err = ts.cache.readAll(ctx, ts.cache.decode)
		return err
	})
	if len(stored.invalid) > 0 {
		return nil, fmt.Errorf("read topics: %w", stored.invalid[0])
	}
	return stored.topics, err
}

// Create commits a new topic, which every broker can find once it returns. Errors: ErrTopicExists, ErrSuperseded,
// ErrUnavailable (the topic may have been created, unless the error is also ErrFull or ErrNotSaved).
func (ts *Topics) Create(
	ctx context.Context, name string, partitions int32, configs map[string]string,
) (*Topic, error) {
	t, err := ts.create(ctx, &Topic{Name: name, Partitions: partitions, Configs: configs, Version: 1})
	if err != nil {
		return nil, fmt.Errorf("create topic %s: %w", name, err)
	}

	if err := ts.abandonRestores(ctx, name); err != nil {
		ts.conn.log.Warn("cannot check whether a restore has left logs in a new topic's place", "topic", name, "error", err)
	}
	return t, nil
}

// create assigns t's id and creation time, and stores it.
func (ts *Topics) create(ctx context.Context, t *Topic) (*Topic, error) {
	if err := ts.conn.ready(); err != nil {
		return nil, err
	}
	nowMs, above, err := ts.prepareCreate(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	if err := ts.conn.awaitCatchUp(ctx, t.Name); err != nil { // after a command, which reveals a new server
		return nil, err
	}
	t.CreatedMs = nowMs
	t.CreatedOn = ts.logServers()
	key := ts.conn.keys.topics()
	for {
		t.ID, err = newID(nowMs, ts.conn.random, above...)
		if err != nil {
			return nil, err
		}
		encoded, revision, err := ts.encodeChange(t)
		if err != nil {
			return nil, err
		}
		reply, err := ts.conn.write(ctx, ts.conn.scripts.topicCreate, key, t.Name, t.ID.String(), encoded, revision)
		if err != nil {
			return nil, err
		}
		switch text(reply, 0) {
		case "OK":
			return ts.cache.putEncoded(t.Name, encoded, revisionChange{text(reply, 1), revision})
		case "BEHIND": // a concurrent creation took a higher id, in the same millisecond or with a clock that was ahead
			last, err := uuid.Parse(text(reply, 1))
			if err != nil {
				return nil, fmt.Errorf("decode the last topic id in %s: %w", key, err)
			}
			above = append(above, last)
		default:
			return nil, ErrTopicExists
		}
	}
}

// prepareCreate returns Redis's time and the ids that a new topic's id must exceed: the highest id ever issued, and the
// ids of pending deletions. The latter may be on another shard, and so survive a failover that loses the former.
func (ts *Topics) prepareCreate(ctx context.Context, name string) (nowMs int64, above []uuid.UUID, err error) {
	keys := ts.conn.keys
	cached := ts.cache.snapshot()
	reply, err := ts.conn.run(ctx, ts.conn.scripts.topicPrepare, keys.topics(), name)
	if err != nil {
		return 0, nil, err
	}
	if text(reply, 2) != "" {
		return 0, nil, ErrTopicExists
	}
	lastID := text(reply, 1)
	if err := ts.conn.confirmEmpty(ctx, keys.topics(), lastID); err != nil {
		return 0, nil, err
	}
	if len(cached.forgotten(lastID)) > 0 { // below the new id, they would count as deleted
		if err := ts.cache.reload(ctx); err != nil {
			return 0, nil, err
		}
	}
	deleting, err := ts.conn.do(ctx, ts.conn.redis.B().Hkeys().Key(keys.deleting()).Build())
	if err != nil {
		return 0, nil, err
	}
	ids, err := deleting.AsStrSlice()
	if err != nil {
		return 0, nil, fmt.Errorf("read %s: %w", keys.deleting(), err)
	}
	for _, id := range append(ids, lastID) {
		if parsed, err := uuid.Parse(id); err == nil {
			above = append(above, parsed)
		}
	}
	return integer(reply, 0), above, nil
}

// Alter replaces a topic's partition count and settings, provided that t is its current version. Errors:
// ErrVersionConflict, ErrTableDropPending, ErrUnknownTopic if this incarnation was deleted, ErrSuperseded,
// ErrUnavailable (the topic may have been altered).
func (ts *Topics) Alter(ctx context.Context, t *Topic, partitions int32, configs map[string]string) (*Topic, error) {
	next, err := ts.alter(ctx, t, partitions, configs)
	if err != nil {
		return nil, fmt.Errorf("alter topic %s: %w", t.Name, err)
	}
	return next, nil
}

func (ts *Topics) alter(ctx context.Context, t *Topic, partitions int32, configs map[string]string) (*Topic, error) {
	if err := ts.conn.ready(); err != nil {
		return nil, err
	}
	if err := ts.conn.awaitCatchUp(ctx, t.Name); err != nil {
		return nil, err
	}
	if err := ts.checkRemoteStorage(ctx, t, configs); err != nil {
		return nil, err
	}
	next := *t
	next.Partitions, next.Configs = partitions, configs
	next.Version++
	next.Unchecked = nil
	if !ts.caughtUp() {
		next.Unchecked = t.uncheckedAfter(configs)
	}

	encoded, revision, err := ts.encodeChange(&next)
	if err != nil {
		return nil, err
	}
	reply, err := ts.conn.write(ctx, ts.conn.scripts.topicAlter, ts.conn.keys.topics(),
		t.Name, t.ID.String(), strconv.FormatInt(t.Version, 10), encoded, revision)
	if err != nil {
		return nil, err
	}
	switch text(reply, 0) {
	case "OK":
		return ts.cache.putEncoded(t.Name, encoded, revisionChange{text(reply, 1), revision})
	case "CONFLICT":
		if _, err := ts.cache.putEncoded(t.Name, text(reply, 1), revisionChange{}); err != nil {
			return nil, err
		}
		return nil, ErrVersionConflict
	default:
		ts.cache.evict(t)
		return nil, ErrUnknownTopic
	}
}

// checkRemoteStorage refuses to enable remote storage again while the topic's old table is waiting to be dropped.
func (ts *Topics) checkRemoteStorage(ctx context.Context, t *Topic, configs map[string]string) error {
	deleteOnDisable := !t.Config.RemoteStorage && t.Config.RemoteDeleteOnDisable
	if !deleteOnDisable || !ts.cache.schema.Effective(t.Name, configs).RemoteStorage {
		return nil
	}
	if _, found := ts.tables.TableOf(t.ID); !found {
		return nil
	}
	table, found, err := ts.tables.FindTable(ctx, t.ID)
	if err == nil && found && table.MayHave(0) { // a table that never had records can be reused
		err = ErrTableDropPending
	}
	return err
}

// encodeChange returns a topic's JSON and a new revision for korvet:topics.
func (ts *Topics) encodeChange(t *Topic) (encoded, revision string, err error) {
	encoded, err = encodeTopic(t)
	if err != nil {
		return "", "", err
	}
	revision, err = ts.conn.newRevision()
	return encoded, revision, err
}

// Delete commits the deletion of this incarnation of a topic. The storage worker removes its records later. Errors:
// topicconfig.ErrProtected, ErrProtectionUnknown, ErrUnknownTopic, ErrSuperseded, ErrUnavailable (the topic may have
// been deleted).
func (ts *Topics) Delete(ctx context.Context, t *Topic) error {
	if err := ts.checkUnprotected(ctx, t); err != nil {
		return err
	}
	return ts.DeleteAgain(ctx, t)
}

// DeleteAgain repeats a deletion that Redis has forgotten. It ignores a protection, whose end was forgotten with it.
func (ts *Topics) DeleteAgain(ctx context.Context, t *Topic) error {
	if err := ts.deletions.start(ctx, t); err != nil {
		return fmt.Errorf("delete topic %s: %w", t.Name, err)
	}
	return nil
}
