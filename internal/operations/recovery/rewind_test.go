package recovery

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// catchUp claims the fixture's Redis, as a starting process does.
func (w *fixture) catchUp() *CatchUp {
	w.Helper()
	log := slog.New(slog.DiscardHandler)
	live, err := metadata.Open(w.Context(), w.redis.Client(), metadata.Options{
		Namespace: "korvet", NoBroker: true, Timeout: time.Minute, Schema: w.source.Schema, Log: log,
		Tables: strings.TrimSuffix(w.source.NamespaceFolder(), "/"),
	})
	if err != nil {
		w.Fatal(err)
	}

	schemas := schemastore.New(w.redis.Client(), schemastore.Options{
		Namespace: "korvet", Timeout: time.Minute, Log: log,
		Archive: schemastore.NewArchive(w.source.Store, w.source.NamespaceFolder()),
	})
	return &CatchUp{Source: w.source, Target: w.target, Live: live, Schemas: schemas, ClusterID: live.Cluster.ID(), Log: log}
}

// A topic whose table counts as gone is deleted.
func TestATableThatIsCreatedAfterTheListingIsNotGone(t *testing.T) {
	w := newFixture(t)
	a := &attempt{CatchUp: w.catchUp(), tables: map[string]*remote.Found{}}
	if err := a.list(t.Context()); err != nil {
		t.Fatal(err)
	}

	location := w.table("new", later1, 1, nil, run{0, 0, 50})
	v := &versions{entry: &metadata.Table{Location: location, Copied: 2}}
	if gone, err := a.tableGone(t.Context(), v); gone || err != nil {
		t.Errorf("a new table is gone: %v, %v", gone, err)
	}
	beforeTheCopy := &versions{entry: &metadata.Table{Location: location, Copied: 1}}
	if inUse, err := a.tableInUse(t.Context(), beforeTheCopy); !inUse || err != nil {
		t.Errorf("a table with records is in use: %v, %v", inUse, err)
	}

	if err := os.RemoveAll(strings.TrimPrefix(location, "file://")); err != nil {
		t.Fatal(err)
	}
	if gone, err := a.tableGone(t.Context(), v); !gone || err != nil {
		t.Errorf("a deleted table is gone: %v, %v", gone, err)
	}

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.tableInUse(canceled, v); err == nil {
		t.Error("a listing that failed gave a verdict")
	}
}

func TestATableIsKeptIfItsFirstCopyBeginsDuringTheAttempt(t *testing.T) {
	w := newFixture(t)
	a := &attempt{CatchUp: w.catchUp(), saved: &recoveryfile.State{}}
	topic, err := a.Live.Topics.Create(t.Context(), "orders", 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	unused, err := a.Live.Tables.EnsureTable(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	v := &versions{name: "orders", have: topic, entry: &unused}
	v.saved = &recoveryfile.Topic{Name: "orders", ID: later1, Logs: []recoveryfile.Bounds{{}}}

	worker := w.catchUp().Live
	if err := worker.Tables.CoverTable(t.Context(), unused, 0); err != nil {
		t.Fatal(err)
	}
	attachErr := a.attachTable(t.Context(), v, &remote.Found{})
	createErr := a.createTopic(t.Context(), v, later1)

	if !errors.Is(attachErr, metadata.ErrTableChanged) || !errors.Is(createErr, metadata.ErrTableChanged) {
		t.Errorf("replacing the table: %v; replacing the topic: %v", attachErr, createErr)
	}
	current, kept, _ := a.Live.Tables.FindTable(t.Context(), topic.ID)
	_, err = a.Live.Topics.TopicByID(t.Context(), topic.ID)
	if !kept || err != nil {
		t.Fatalf("the table is kept: %t; the topic: %v", kept, err)
	}

	err = a.Live.Tables.DropUnusedTable(t.Context(), current)
	if err != nil || len(a.Live.Tables.DroppedTables()) != 1 {
		t.Errorf("an unchanged table was not dropped: %v", err)
	}
}

func TestAnAttemptThatFailsBeforeTheTopicsHoldsTheOutdatedOnes(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	saved := &recoveryfile.State{ClusterID: c.ClusterID, Number: 1}
	for name, version := range map[string]int64{"current": 1, "outdated": 2} {
		topic, err := c.Live.Topics.Create(t.Context(), name, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		saved.Topics = append(saved.Topics, recoveryfile.Topic{Name: name, ID: topic.ID, Version: version, Logs: []recoveryfile.Bounds{{}}})
	}
	if _, err := c.Archive().Write(t.Context(), saved); err != nil {
		t.Fatal(err)
	}
	w.redis.Do("SET", "korvet:acls", "not a hash")

	outcome, err := c.Run(t.Context(), func() {})

	if err == nil || outcome.Compared || !maps.Equal(outcome.Unsettled, map[string]bool{"outdated": true}) {
		t.Errorf("outcome %+v, %v", outcome, err)
	}
}

func TestTopicsAreHeldUntilTheDefaultRetentionIsRestored(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	if _, err := c.Live.Topics.Create(t.Context(), "orders", 1, nil); err != nil {
		t.Fatal(err)
	}
	keepForever := func(map[string]string) (map[string]string, error) {
		return map[string]string{"log.retention.ms": "-1"}, nil
	}
	if err := c.Live.Configs.AlterConfig(t.Context(), metadata.BrokerConfigs, metadata.AllBrokers, keepForever); err != nil {
		t.Fatal(err)
	}
	fields, revision, err := c.backupRedis().ReadHash(t.Context(), recoveryfile.Configs)
	if err != nil {
		t.Fatal(err)
	}
	saved := &recoveryfile.State{ClusterID: c.ClusterID, Number: 1, Revisions: map[string]string{recoveryfile.Configs: revision}}
	saved.Hashes = map[string][]recoveryfile.Field{recoveryfile.Configs: fields}
	if _, err := c.Archive().Write(t.Context(), saved); err != nil {
		t.Fatal(err)
	}
	w.redis.Do("DEL", "korvet:configs")

	w.redis.Do("CONFIG", "SET", "min-replicas-to-write", "1")
	outcome, err := c.Run(t.Context(), func() {})
	if err == nil || !outcome.Unsettled["orders"] {
		t.Errorf("while Redis refuses writes: outcome %+v, %v", outcome, err)
	}

	// The worker frees no memory of a topic that is held, so the release must not need any.
	w.redis.Do("CONFIG", "SET", "min-replicas-to-write", "0")
	w.redis.Do("CONFIG", "SET", "maxmemory", "1")
	outcome, err = c.Run(t.Context(), func() {})
	if err != nil || !outcome.Compared || len(outcome.Unsettled) > 0 {
		t.Errorf("on a full Redis: outcome %+v, %v", outcome, err)
	}
	if got := c.Live.Configs.Config(metadata.BrokerConfigs, metadata.AllBrokers); got["log.retention.ms"] != "-1" {
		t.Errorf("restored settings: %v", got)
	}
}

func TestATopicWithLaterSettingsInItsTableIsHeld(t *testing.T) {
	for version, held := range map[int64]bool{1: false, 2: true} {
		table := &remote.Found{Table: metadata.Table{Topic: "t", TopicID: later1}}
		table.About.TopicVersion = version
		a := &attempt{
			redis:     &metadata.StoredState{Topics: map[string]*metadata.Topic{"t": {ID: later1, Version: 1}}},
			tables:    map[string]*remote.Found{"t": table, "unread": nil},
			unsettled: map[string]bool{},
		}

		a.holdOutdatedTopics()

		if a.unsettled["t"] != held {
			t.Errorf("with version %d in the table, held topics: %v", version, a.unsettled)
		}
	}
}

func TestForgottenChangesOfViewsAreRestored(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	store := views.NewStore(c.Metadata.Redis, views.Options{Namespace: "korvet", Timeout: time.Minute, Log: c.Log})
	keepOnly := func(name string) {
		err := store.Update(t.Context(), func(all views.Set) error {
			clear(all)
			all[name] = &views.View{Name: name}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	keepOnly("dropped")
	w.redis.Do("COPY", "korvet:views", "snapshot")
	keepOnly("created")
	fields, revision, err := c.backupRedis().ReadHash(t.Context(), recoveryfile.Views)
	if err != nil {
		t.Fatal(err)
	}
	saved := &recoveryfile.State{ClusterID: c.ClusterID, Number: 1, Revisions: map[string]string{recoveryfile.Views: revision}}
	saved.Hashes = map[string][]recoveryfile.Field{recoveryfile.Views: fields}
	if _, err := c.Archive().Write(t.Context(), saved); err != nil {
		t.Fatal(err)
	}
	w.redis.Do("RENAME", "snapshot", "korvet:views")

	if _, err := c.Run(t.Context(), func() {}); err != nil {
		t.Fatal(err)
	}
	if all, err := store.Current(t.Context()); err != nil || len(all) != 1 || all["created"] == nil {
		t.Errorf("the views are %v, %v", all.Names(), err)
	}
}
