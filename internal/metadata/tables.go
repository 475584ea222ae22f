package metadata

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"
)

// Table records which Iceberg table holds an incarnation of a topic. The table's own properties record the same.
type Table struct {
	Name     string    `json:"name"` // lower case, in the catalog namespace korvet.namespace
	Topic    string    `json:"topic"`
	TopicID  uuid.UUID `json:"id"`
	Location string    `json:"location"` // unique; with a scheme and without a trailing slash
	// DroppedMs is when the table was detached from its topic for deletion, or 0 if it is in use.
	DroppedMs int64 `json:"dropped,omitempty"`
	// Copied is n+1 if copies may have begun for partitions 0 to n-1. If it is 0, any partition may have records.
	Copied int32 `json:"copied,omitempty"`
}

// ErrNoTables means that a table is needed, but Options.Tables is empty.
var ErrNoTables = errors.New("korvet.storage.remote.path is not set")

// ErrTableChanged means that the caller must read a table's entry again.
var ErrTableChanged = errors.New("a copy to the table has begun meanwhile")

// ErrTableDropPending means that remote storage cannot be enabled again until the topic's old table is dropped.
var ErrTableDropPending = errors.New("the remote data from before remote.storage.enable was turned off " +
	"has not been deleted yet: try again after the storage worker's next tick")

// TableRegistry assigns tables to topics, and lists the dropped tables until their files are deleted:
// korvet:storage:tables.
type TableRegistry struct {
	conn      *conn
	topics    *topicCache
	deletions *Deletions
	root      string // Options.Tables
	now       func() time.Time

	current      atomic.Pointer[tableSnapshot]
	reloadsBegun atomic.Int64

	mu         sync.Mutex // serializes changes of current, and guards the fields below
	decoded    decodedEntries[Table]
	lastReload int64 // the number of the last one that succeeded
}

func newTableRegistry(conn *conn, topics *topicCache, deletions *Deletions, opt Options) *TableRegistry {
	reg := &TableRegistry{conn: conn, topics: topics, deletions: deletions, root: opt.Tables, now: opt.Now}
	reg.current.Store(&tableSnapshot{})
	return reg
}

// maxFolderName limits the part of a table's name that goes into its location, so that the folder's name, with its
// suffix, is valid on every file system.
const maxFolderName = 200

// TableName returns the preferred name for a topic's table: the topic's name in lower case, with _ for every character
// that is not a letter or a digit.
func TableName(topic string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'A' && r <= 'Z':
			return r - 'A' + 'a'
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '_':
			return r
		}
		return '_'
	}, topic)
}

// TableOf returns a topic's table from the cache, or false if it has none.
func (reg *TableRegistry) TableOf(topicID uuid.UUID) (Table, bool) {
	t, ok := reg.current.Load().byTopic[topicID]
	return t, ok
}

// FindTable is like TableOf, but refreshes the cache first. Errors: ErrUnavailable.
func (reg *TableRegistry) FindTable(ctx context.Context, topicID uuid.UUID) (Table, bool, error) {
	if err := reg.refresh(ctx); err != nil {
		return Table{}, false, err
	}
	t, ok := reg.TableOf(topicID)
	return t, ok, nil
}

// Tables returns the cached tables that are in use, sorted by name. The caller must not modify the result.
func (reg *TableRegistry) Tables() []Table { return reg.current.Load().all }

// DroppedTables returns the cached tables whose files are being deleted. The caller must not modify the result.
func (reg *TableRegistry) DroppedTables() []Table { return reg.current.Load().dropped }

// EnsureTable returns a topic's table, and reserves a name and a location if it has none. Other processes see the table
// after their next heartbeat at the latest. Errors: ErrNoTables, ErrSuperseded, ErrUnavailable (the table may have been
// reserved).
func (reg *TableRegistry) EnsureTable(ctx context.Context, topic *Topic) (Table, error) {
	if t, ok := reg.TableOf(topic.ID); ok {
		return t, nil
	}
	if reg.root == "" {
		return Table{}, fmt.Errorf("reserve table of topic %s: %w", topic.Name, ErrNoTables)
	}
	err := reg.conn.ready()
	if err == nil {
		err = reg.conn.awaitCatchUp(ctx, topic.Name)
	}
	var t Table
	for number := 1; err == nil; number++ {
		var taken bool
		t, taken, err = reg.reserve(ctx, topic, number)
		if err == nil && !taken {
			return t, nil
		}
	}
	return Table{}, fmt.Errorf("reserve table of topic %s: %w", topic.Name, err)
}

// reserve tries to reserve the topic's preferred table name, with number as a suffix if it is above 1.
func (reg *TableRegistry) reserve(ctx context.Context, topic *Topic, number int) (t Table, taken bool, err error) {
	name := TableName(topic.Name)
	if number > 1 {
		name += "_" + strconv.Itoa(number)
	}
	if number > 1 || !topic.Config.MaterializedView {
		if taken, err := reg.conn.isViewName(ctx, name); err != nil || taken {
			return t, taken, err
		}
	}

	folder, err := newTableFolder(name, topic.ID, reg.conn.random)
	if err != nil {
		return t, false, err
	}
	t = Table{Name: name, Topic: topic.Name, TopicID: topic.ID, Location: reg.root + "/" + folder, Copied: 1}
	encoded, revision, err := reg.encodeChange(t)
	if err != nil {
		return t, false, err
	}
	reply, err := reg.conn.write(ctx, reg.conn.scripts.tableReserve, reg.conn.keys.tables(),
		name, topic.ID.String(), encoded, revision)
	if err != nil {
		return t, false, err
	}
	switch text(reply, 0) {
	case "OK":
		reg.put(t, revisionChange{text(reply, 1), revision})
		return t, false, nil
	case "HAVE":
		t, err = decodeTable(text(reply, 1))
		if err == nil {
			reg.put(t, revisionChange{})
		}
		return t, false, err
	}
	if freed, err := reg.freeName(ctx, name, text(reply, 1)); err != nil || !freed {
		return t, true, err
	}
	return reg.reserve(ctx, topic, number)
}

// newTableFolder returns a name for a table's folder that has never been used.
func newTableFolder(table string, topicID uuid.UUID, random io.Reader) (string, error) {
	var suffix [4]byte
	if _, err := io.ReadFull(random, suffix[:]); err != nil {
		return "", fmt.Errorf("generate location: %w", err)
	}
	return fmt.Sprintf("%s-%x-%x", table[:min(len(table), maxFolderName)], topicID[:4], suffix), nil
}

// freeName drops the table that holds a name if its topic was deleted. Deletions finish in the background, and a topic
// that is re-created before then would otherwise keep a numbered table name permanently.
func (reg *TableRegistry) freeName(ctx context.Context, name, encoded string) (bool, error) {
	holder, err := decodeTable(encoded)
	if err != nil || holder.Name != name { // a newer version may have written it
		return false, nil
	}
	deleted, err := reg.deletions.isPending(ctx, holder.TopicID)
	if err == nil && !deleted {
		deleted, err = reg.TopicDeleted(ctx, holder.TopicID)
	}
	if err != nil || !deleted {
		return false, err
	}
	return true, reg.DropTable(ctx, holder)
}

// DropTable permanently detaches a table from its topic and frees its name. The storage worker then deletes its files
// and calls ForgetTable. It is idempotent. Errors: ErrSuperseded, ErrUnavailable (the table may have been dropped).
func (reg *TableRegistry) DropTable(ctx context.Context, t Table) error { return reg.drop(ctx, t, "") }

// DropUnusedTable is DropTable for a table that was found to have no records. It fails with ErrTableChanged if t.Copied
// is outdated, because a copy has then begun, whose records may already have left Redis.
func (reg *TableRegistry) DropUnusedTable(ctx context.Context, t Table) error {
	return reg.drop(ctx, t, strconv.Itoa(int(t.Copied)))
}

func (reg *TableRegistry) drop(ctx context.Context, t Table, requiredCopied string) error {
	t.DroppedMs = max(1, reg.now().UnixMilli())
	encoded, revision, err := reg.encodeChange(t)
	if err == nil {
		err = reg.changeTable(ctx, reg.conn.scripts.tableDrop,
			t.Name, t.TopicID.String(), t.Location, t.folder(), encoded, revision, requiredCopied)
	}
	if err != nil {
		return fmt.Errorf("drop table %s: %w", t.Name, err)
	}
	reg.deletions.wakeWorker()
	return nil
}

// ForgetTable removes a table from DroppedTables after its files are deleted. It is idempotent. Errors: ErrSuperseded,
// ErrUnavailable (the table may have been removed).
func (reg *TableRegistry) ForgetTable(ctx context.Context, t Table) error {
	_, err := reg.conn.do(ctx, reg.conn.redis.B().Del().Key(reg.conn.keys.tableHint(t.Location)).Build())
	var revision string
	if err == nil {
		revision, err = reg.conn.newRevision()
	}
	if err == nil {
		err = reg.changeTable(ctx, reg.conn.scripts.tableForget, t.folder(), revision)
	}
	if err != nil {
		return fmt.Errorf("forget table %s: %w", t.Name, err)
	}
	return nil
}

// TopicGone reports whether a table's topic no longer exists in Redis and has no pending deletion. It returns false for
// an entry that it cannot decode, which a newer version may have written. Errors: ErrUnavailable.
func (reg *TableRegistry) TopicGone(ctx context.Context, t Table) (bool, error) {
	if topic := reg.topics.snapshot().byName[t.Topic]; topic != nil && topic.ID == t.TopicID {
		return false, nil
	}
	read := reg.conn.redis.B().Hmget().Key(reg.conn.keys.topics()).Field(t.Topic, revisionField).Build()
	r, err := reg.conn.do(ctx, read)
	if err != nil {
		return false, fmt.Errorf("read topic of table %s: %w", t.Name, err)
	}
	fields, err := r.ToArray()
	if err != nil || len(fields) != 2 || fields[1].IsNil() { // without a revision, Redis has lost the hash
		return false, err
	}
	if encoded, err := fields[0].ToString(); err == nil {
		topic, err := reg.topics.decode(t.Topic, encoded)
		if err != nil || topic.ID == t.TopicID {
			return false, nil
		}
	}
	pending, err := reg.deletions.isPending(ctx, t.TopicID)
	if err != nil {
		return false, fmt.Errorf("read topic of table %s: %w", t.Name, err)
	}
	return !pending, nil
}

// TopicDeleted reports whether a finished deletion of a topic is on record. Errors: ErrUnavailable.
func (reg *TableRegistry) TopicDeleted(ctx context.Context, id uuid.UUID) (bool, error) {
	return reg.deletions.isRecorded(ctx, id)
}

// folder returns the last element of the location, which is unique to the table.
func (t *Table) folder() string { return t.Location[strings.LastIndexByte(t.Location, '/')+1:] }

// changeTable runs a script that changes one table, and then reloads all tables. Such changes are rare.
func (reg *TableRegistry) changeTable(ctx context.Context, script *rueidis.Lua, args ...string) error {
	if err := reg.conn.ready(); err != nil {
		return err
	}

	reply, err := reg.conn.write(ctx, script, reg.conn.keys.tables(), args...)
	if err != nil {
		return err
	}
	if text(reply, 0) == "CHANGED" {
		return ErrTableChanged
	}
	return reg.reload(ctx)
}

func (reg *TableRegistry) encodeChange(t Table) (encoded, revision string, err error) {
	b, err := json.Marshal(t)
	if err != nil {
		return "", "", fmt.Errorf("encode table: %w", err)
	}
	revision, err = reg.conn.newRevision()
	return string(b), revision, err
}

func decodeTable(encoded string) (Table, error) {
	var t Table
	if err := json.Unmarshal([]byte(encoded), &t); err != nil {
		return t, fmt.Errorf("decode table: %w", err)
	}
	if t.Name == "" || t.TopicID == uuid.Nil || t.Location == "" || strings.HasSuffix(t.Location, "/") {
		return t, fmt.Errorf("decode table: name %q, topic %s, location %q", t.Name, t.TopicID, t.Location)
	}
	return t, nil
}
