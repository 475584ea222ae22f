package metadata

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Restorer writes topics and tables back to a Redis that lost them. It registers no broker, and brokers refuse to start
// between Begin and End. Every step is idempotent.
type Restorer struct {
	Redis     rueidis.Client
	Namespace string
	CreatedBy string        // as in Options
	Stale     time.Duration // as in Options
}

func (r *Restorer) keys() keyspace { return keyspace(r.Namespace) }

// ErrRestoreConflict means that Redis has a different topic or table in place of the one to restore. Nothing was
// changed.
var ErrRestoreConflict = errors.New("conflicts with an existing entry in Redis")

// StoredState is the metadata that a Redis holds, which may be incomplete after a data loss.
type StoredState struct {
	Installation
	Topics   map[string]*Topic
	LastID   string // the highest topic id ever issued
	Deleting map[uuid.UUID]bool
	Tables   []Table
	Dropped  map[string]bool // locations of tables whose objects are being deleted
	Live     []Node          // brokers with a recent heartbeat
}

// ReadState reads the stored metadata. It writes nothing.
func (r *Restorer) ReadState(ctx context.Context) (*StoredState, error) {
	b := r.Redis.B
	keys := r.keys()
	replies := r.Redis.DoMulti(ctx,
		b().Hgetall().Key(keys.topics()).Build(),
		b().Hkeys().Key(keys.deleting()).Build(),
		b().Hgetall().Key(keys.tables()).Build(),
		b().Hvals().Key(keys.nodes()).Build(),
		redisconn.Time(r.Redis, keys.nodes()))
	for _, reply := range replies {
		if err := reply.Error(); err != nil && !rueidis.IsRedisNil(err) {
			return nil, fmt.Errorf("read metadata: %w: %w", ErrUnavailable, err)
		}
	}
	found := &StoredState{Topics: map[string]*Topic{}, Deleting: map[uuid.UUID]bool{}, Dropped: map[string]bool{}}
	var errInstallation error
	found.Installation, errInstallation = ReadInstallation(ctx, r.Redis, r.Namespace)
	topics, errTopics := replies[0].AsStrMap()
	deleting, errDeleting := replies[1].AsStrSlice()
	tables, errTables := replies[2].AsStrMap()
	nodes, errNodes := replies[3].AsStrSlice()
	clock, errClock := replies[4].AsIntSlice()
	err := errors.Join(errInstallation, errTopics, errDeleting, errTables, errNodes, errClock)
	if err == nil && len(clock) == 0 {
		err = errors.New("empty reply to TIME")
	}
	if err == nil {
		sinceMs := clock[0]*1000 - r.Stale.Milliseconds()
		err = errors.Join(found.addTopics(topics), found.addTables(tables), found.addLiveNodes(nodes, sinceMs))
	}
	if err != nil {
		return nil, fmt.Errorf("read metadata: %w", err)
	}
	for _, text := range deleting {
		if id, err := uuid.Parse(text); err == nil {
			found.Deleting[id] = true
		}
	}
	return found, nil
}

func (s *StoredState) addTopics(entries map[string]string) error {
	s.LastID = entries[lastIDField]
	for name, encoded := range entries {
		if strings.HasPrefix(name, ":") {
			continue
		}
		t := &Topic{}
		if err := json.Unmarshal([]byte(encoded), t); err != nil {
			return fmt.Errorf("decode topic %q: %w", name, err)
		}
		s.Topics[name] = t
	}
	return nil
}

func (s *StoredState) addTables(entries map[string]string) error {
	for name, encoded := range entries {
		isDropped := strings.HasPrefix(name, droppedPrefix)
		if !isDropped && strings.HasPrefix(name, ":") {
			continue
		}
		t, err := decodeTable(encoded)
		if err != nil {
			return err
		}
		if isDropped {
			s.Dropped[t.Location] = true
			continue
		}
		s.Tables = append(s.Tables, t)
	}
	return nil
}

// addLiveNodes adds the brokers with a heartbeat after sinceMs.
func (s *StoredState) addLiveNodes(entries []string, sinceMs int64) error {
	for _, encoded := range entries {
		var n Node
		if err := json.Unmarshal([]byte(encoded), &n); err != nil {
			return fmt.Errorf("decode broker: %w", err)
		}
		if n.SeenMs > sinceMs {
			s.Live = append(s.Live, n)
		}
	}
	return nil
}

// Begin keeps brokers from starting, and starts a new generation, which halts those that still run. An unclaimed
// namespace gets clusterID, or a new id if that is empty. Begin returns the id that the namespace has.
func (r *Restorer) Begin(ctx context.Context, clusterID string) (id string, err error) {
	if clusterID == "" {
		clusterID, err = newClusterID(rand.Reader)
		if err != nil {
			return "", err
		}
	}
	id, _, err = claim(ctx, r.Redis, r.Namespace, clusterID, r.CreatedBy, true)
	if err != nil {
		return "", err
	}
	_, err = setGeneration(ctx, r.Redis, r.Namespace, "recovery")
	return id, err
}

// End lets brokers start again.
func (r *Restorer) End(ctx context.Context) error {
	installation, err := EnsureGeneration(ctx, r.Redis, r.Namespace)
	if err == nil {
		err = installation.MarkShards(ctx, r.Redis, r.Namespace)
	}
	if err != nil {
		return fmt.Errorf("end recovery: %w", err)
	}
	unmark := r.Redis.B().Hdel().Key(metaKey(r.Namespace)).Field("recovering").Build()
	if err := r.Redis.Do(ctx, unmark).Error(); err != nil {
		return fmt.Errorf("end recovery: %w: %w", ErrUnavailable, err)
	}
	return nil
}

// Topic restores a topic. restored is false if it already exists. It returns ErrRestoreConflict if another incarnation
// has the name.
func (r *Restorer) Topic(ctx context.Context, t *Topic) (restored bool, err error) {
	encoded, err := encodeTopic(t)
	if err != nil {
		return false, err
	}
	args := []string{t.Name, t.ID.String(), encoded, uuid.NewString()}
	reply, err := newScripts().topicRestore.Exec(ctx, r.Redis, []string{r.keys().topics()}, args).ToArray()
	if err != nil {
		return false, fmt.Errorf("restore topic %s: %w: %w", t.Name, ErrUnavailable, err)
	}
	if text(reply, 0) == "OK" {
		return true, nil
	}
	var existing Topic
	if err := json.Unmarshal([]byte(text(reply, 1)), &existing); err != nil || existing.ID != t.ID {
		return false, fmt.Errorf("restore topic %s: %w: id %s", t.Name, ErrRestoreConflict, existing.ID)
	}
	return false, nil
}

// Table restores a topic's table, with a numbered name if its own is taken. restored is false if it already exists. It
// returns ErrRestoreConflict if the topic has a different table.
func (r *Restorer) Table(ctx context.Context, t Table) (restored bool, err error) {
	for name, number := t.Name, 2; ; number++ {
		encoded, err := json.Marshal(t)
		if err != nil {
			return false, fmt.Errorf("encode table: %w", err)
		}
		args := []string{t.Name, t.TopicID.String(), string(encoded), uuid.NewString()}
		reply, err := newScripts().tableReserve.Exec(ctx, r.Redis, []string{r.keys().tables()}, args).ToArray()
		if err != nil {
			return false, fmt.Errorf("restore table %s: %w: %w", t.Name, ErrUnavailable, err)
		}
		switch text(reply, 0) {
		case "OK":
			return true, nil
		case "HAVE":
			existing, err := decodeTable(text(reply, 1))
			if err != nil || existing.Location != t.Location {
				return false, fmt.Errorf("restore table %s: %w: %s", t.Name, ErrRestoreConflict, existing.Location)
			}
			return false, nil
		}
		t.Name = name + "_" + strconv.Itoa(number)
	}
}

// Format raises the storage format to one that the installation has had.
func (r *Restorer) Format(ctx context.Context, clusterID string, format int) error {
	return RaiseFormat(ctx, r.Redis, r.Namespace, clusterID, format)
}

// DroppedTable lists a table for deletion that Redis does not know.
func (r *Restorer) DroppedTable(ctx context.Context, t Table) error {
	t.DroppedMs = time.Now().UnixMilli()
	encoded, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("encode table: %w", err)
	}
	set := r.Redis.B().Hset().Key(r.keys().tables()).FieldValue().
		FieldValue(droppedPrefix+t.folder(), string(encoded)).FieldValue(revisionField, uuid.NewString()).Build()
	if err := r.Redis.Do(ctx, set).Error(); err != nil {
		return fmt.Errorf("list table %s for deletion: %w: %w", t.Name, ErrUnavailable, err)
	}
	return nil
}

// Alter replaces a topic that ReadState returned with a later version. It returns ErrVersionConflict if the topic has
// changed since.
func (r *Restorer) Alter(ctx context.Context, t, next *Topic) error {
	encoded, err := encodeTopic(next)
	if err != nil {
		return err
	}
	args := []string{t.Name, t.ID.String(), strconv.FormatInt(t.Version, 10), encoded, uuid.NewString()}
	reply, err := newScripts().topicAlter.Exec(ctx, r.Redis, []string{r.keys().topics()}, args).ToArray()
	if err == nil && text(reply, 0) != "OK" {
		err = ErrVersionConflict
	}
	if err != nil {
		return fmt.Errorf("alter topic %s: %w", t.Name, err)
	}
	return nil
}

// Sharded reports whether Redis is a Cluster, which can lose some keys and keep others.
func (r *Restorer) Sharded() bool { return isCluster(r.Redis) }

// Deleted reports whether the deletion of a topic is on record.
func (r *Restorer) Deleted(ctx context.Context, id uuid.UUID) (bool, error) {
	key := r.keys().deleted(id)
	deleted, err := r.Redis.Do(ctx, r.Redis.B().Exists().Key(key).Build()).AsBool()
	if err != nil {
		return false, fmt.Errorf("read deletion record of topic %s: %w: %w", id, ErrUnavailable, err)
	}
	return deleted, nil
}

// CreatedMs returns the creation time that a topic id encodes.
func CreatedMs(id uuid.UUID) int64 { return timeOf(id) }
