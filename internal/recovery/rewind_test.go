package recovery

import (
	"log/slog"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/recovery/backup"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// catchUp claims the fixture's Redis, as a starting process does.
func (w *fixture) catchUp() *CatchUp {
	w.Helper()
	log := slog.New(slog.DiscardHandler)
	live, err := metadata.Open(w.Context(), w.redis.Client(), metadata.Options{
		Namespace: "korvet", NoBroker: true, Timeout: time.Minute, Schema: w.source.Schema, Log: log,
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
	if a.tableGone(t.Context(), v) || !a.tableInUse(t.Context(), v) {
		t.Error("a table with records counts as gone or unused")
	}

	if err := os.RemoveAll(strings.TrimPrefix(location, "file://")); err != nil {
		t.Fatal(err)
	}
	if !a.tableGone(t.Context(), v) {
		t.Error("a deleted table does not count as gone")
	}
}

func TestAnAttemptThatFailsBeforeTheTopicsHoldsTheOutdatedOnes(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	saved := &backup.State{ClusterID: c.ClusterID, Number: 1}
	for name, version := range map[string]int64{"current": 1, "outdated": 2} {
		topic, err := c.Live.Topics.Create(t.Context(), name, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		saved.Topics = append(saved.Topics, backup.Topic{Name: name, ID: topic.ID, Version: version, Logs: []backup.Bounds{{}}})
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
