package metadata

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/topic_reserve.lua
var topicReserveLua string

// TopicRestore is a topic that a restore from a backup is building. Its logs and its table's files may exist, but the
// topic does not yet. See docs/adr/restoring-a-topic.md.
type TopicRestore struct {
	Topic      string    `json:"topic"`
	ID         uuid.UUID `json:"id"`
	Partitions int32     `json:"partitions"`
	// Folder is the table's, below the namespace's folder, or "". It is no location, because a copy of this Redis must
	// not delete files in the original's store.
	Folder string    `json:"folder,omitempty"`
	Host   string    `json:"host"`
	Began  time.Time `json:"began"`
}

// Table returns the entry of the topic's table in a namespace's folder.
func (t *TopicRestore) Table(namespaceFolder string) Table {
	return Table{Name: TableName(t.Topic), Topic: t.Topic, TopicID: t.ID, Location: namespaceFolder + t.Folder}
}

// NewTopicRestore chooses the id of a topic, and the folder of its table if it has one. It returns ErrTopicExists if the
// name is taken.
func (r *Restorer) NewTopicRestore(
	ctx context.Context, state *StoredState, name string, partitions int32, hasTable bool,
) (*TopicRestore, error) {
	clock, err := r.Redis.Do(ctx, redisconn.Time(r.Redis, r.keys().topics())).AsIntSlice()
	if err != nil || len(clock) != 2 {
		return nil, fmt.Errorf("read Redis's time: %w", errors.Join(ErrUnavailable, err))
	}
	t := &TopicRestore{Topic: name, Partitions: partitions, Began: time.Unix(clock[0], clock[1]*1000).UTC()}

	t.ID, err = r.reserveID(ctx, name, t.Began, slices.Collect(maps.Keys(state.Deleting)))
	if err == nil && hasTable {
		t.Folder, err = newTableFolder(TableName(name), t.ID, rand.Reader)
	}
	return t, err
}

// reserveID returns an id above all earlier ones, and below that of any topic that a client creates with the name. Topics
// of one name share their keys, where the higher id wins, so discarding the restore could otherwise delete that topic.
func (r *Restorer) reserveID(ctx context.Context, name string, now time.Time, above []uuid.UUID) (uuid.UUID, error) {
	for {
		last, err := newID(now.UnixMilli(), rand.Reader, above...)
		if err != nil {
			return uuid.Nil, err
		}

		// Redis gets the id just below. If it loses the topic's creation, brokers then see that it has forgotten the topic.
		last[len(last)-1] &^= 1
		id := last
		id[len(id)-1] |= 1

		args := []string{name, last.String(), uuid.NewString()}
		reply, err := rueidis.NewLuaScript(topicReserveLua).Exec(ctx, r.Redis, []string{r.keys().topics()}, args).ToArray()
		switch {
		case err != nil:
			return uuid.Nil, fmt.Errorf("reserve an id for topic %s: %w: %w", name, ErrUnavailable, err)
		case text(reply, 0) == "OK":
			return id, nil
		case text(reply, 0) == "EXISTS":
			return uuid.Nil, ErrTopicExists
		}

		higher, err := uuid.Parse(text(reply, 1))
		if err != nil {
			return uuid.Nil, fmt.Errorf("decode the last topic id: %w", err)
		}
		above = append(above, higher)
	}
}

// BeginTopicRestore records a restore, before it writes anything else.
func (r *Restorer) BeginTopicRestore(ctx context.Context, t *TopicRestore) error {
	encoded, _ := json.Marshal(t) // plain data cannot fail to encode
	key := r.keys().restores()
	err := redisconn.Durably(ctx, r.Redis, key, func() error {
		set := r.Redis.B().Hset().Key(key).FieldValue().FieldValue(t.ID.String(), string(encoded)).Build()
		return r.Redis.Do(ctx, set).Error()
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", key, err)
	}
	return nil
}

// TopicRestores lists the restores that are running, or were killed.
func (r *Restorer) TopicRestores(ctx context.Context) (restores []*TopicRestore, _ error) {
	key := r.keys().restores()
	values, err := r.Redis.Do(ctx, r.Redis.B().Hvals().Key(key).Build()).AsStrSlice()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", key, ErrUnavailable, err)
	}

	for _, value := range values {
		t := &TopicRestore{}
		if err := json.Unmarshal([]byte(value), t); err != nil {
			return nil, fmt.Errorf("decode %s: %w", key, err)
		}
		restores = append(restores, t)
	}
	return restores, nil
}

// EndTopicRestore removes a restore's record. Only one caller gets true, and it alone may create the topic or discard
// its data.
func (r *Restorer) EndTopicRestore(ctx context.Context, t *TopicRestore) (removed bool, _ error) {
	key := r.keys().restores()
	err := redisconn.Durably(ctx, r.Redis, key, func() (err error) {
		removed, err = r.Redis.Do(ctx, r.Redis.B().Hdel().Key(key).Field(t.ID.String()).Build()).AsBool()
		return err
	})
	if err != nil {
		return false, fmt.Errorf("write %s: %w", key, err)
	}
	return removed, nil
}

// DiscardTopicRestore has the storage worker delete what a restore has written, like the data of a deleted topic.
// Without a folder, the table's files stay.
func (r *Restorer) DiscardTopicRestore(ctx context.Context, t *TopicRestore, namespaceFolder string) error {
	topic := &Topic{Name: t.Topic, ID: t.ID, Partitions: t.Partitions, Version: 1, CreatedMs: CreatedMs(t.ID)}
	encoded, err := encodeTopic(topic)
	if err != nil {
		return err
	}

	args := []string{t.ID.String(), strconv.FormatInt(topic.Version, 10), encoded}
	if err := newScripts().deletionList.Exec(ctx, r.Redis, []string{r.keys().deleting()}, args).Error(); err != nil {
		return fmt.Errorf("list topic %s for deletion: %w: %w", t.Topic, ErrUnavailable, err)
	}
	if t.Folder == "" || namespaceFolder == "" {
		return nil
	}
	return r.DroppedTable(ctx, t.Table(namespaceFolder))
}

// abandonRestores discards the restores to a name that a new topic has taken. Their logs would keep its producers out.
func (ts *Topics) abandonRestores(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, ts.conn.timeout)
	defer cancel()
	redis := &Restorer{Redis: ts.conn.redis, Namespace: string(ts.conn.keys)}
	restores, err := redis.TopicRestores(ctx)
	if err != nil {
		return err
	}

	// A Redis that has gone back in time can have the record of a restore that has finished, whose table must stay.
	folder := ""
	if ts.caughtUp() && ts.tables.root != "" {
		folder = ts.tables.root + "/"
	}

	for _, t := range restores {
		if t.Topic != name {
			continue
		}
		removed, err := redis.EndTopicRestore(ctx, t)
		if removed {
			err = redis.DiscardTopicRestore(ctx, t, folder)
			ts.deletions.wakeWorker()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ConfirmTopics waits until no failover can undo a change of the topics or the tables.
func (r *Restorer) ConfirmTopics(ctx context.Context) error {
	for _, key := range []string{r.keys().tables(), r.keys().topics()} {
		err := redisconn.Durably(ctx, r.Redis, key, func() error {
			return r.Redis.Do(ctx, r.Redis.B().Exists().Key(key).Build()).Error()
		})
		if err != nil {
			return fmt.Errorf("confirm %s: %w", key, err)
		}
	}
	return nil
}
