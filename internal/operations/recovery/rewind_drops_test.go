package recovery

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func (w *fixture) require(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// topicWithTable creates a topic in Redis and its table in the store.
func (w *fixture) topicWithTable(c *CatchUp, name string, properties iceberg.Properties) metadata.Table {
	w.Helper()
	topic, err := c.Live.Topics.Create(w.Context(), name, 1, nil)
	w.require(err)

	entry := metadata.Table{Name: name, Topic: name, TopicID: topic.ID}
	entry.Location = w.table(name, topic.ID, 1, properties, run{0, 0, 5})
	_, err = c.Metadata.Table(w.Context(), entry)
	w.require(err)
	return entry
}

func TestATopicIsDeletedAgainOnlyIfItsTableWasDeletedOnPurpose(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	deleting := iceberg.Properties{tables.DeletingProperty: "true"}
	cases := map[string]struct {
		properties               iceberg.Properties
		recorded, removed, stays bool
	}{
		"deleted":    {recorded: true, removed: true},
		"halfway":    {recorded: true, properties: deleting},
		"putback":    {recorded: true, stays: true},
		"lost":       {removed: true, stays: true},
		"oldrelease": {properties: deleting, stays: true},
	}
	entries := map[string]metadata.Table{}
	for name, one := range cases {
		entries[name] = w.topicWithTable(c, name, one.properties)
		if one.recorded {
			w.require(c.Archive().RecordDrop(t.Context(), c.ClusterID, entries[name], recoveryfile.Drop{}))
		}
		if one.removed {
			w.require(os.RemoveAll(strings.TrimPrefix(entries[name].Location, "file://")))
		}
	}

	audited := audittest.New(t, time.Now)
	c.Audit = audited.Log
	w.redis.Do("CONFIG", "SET", "maxmemory", "1")
	_, err := c.Run(t.Context(), func() {})
	w.require(err)

	got := strings.Join(audited.Take(), "\n")
	for name, one := range cases {
		if strings.Contains(got, "delete topic "+name) == one.stays {
			t.Errorf("topic %s: the audit log has %q", name, got)
		}

		_, err := c.Live.Topics.TopicByID(t.Context(), entries[name].TopicID)
		if (err == nil) != one.stays {
			t.Errorf("topic %s: %v; want it to stay: %t", name, err, one.stays)
		}
	}
	if dropped := c.Live.Tables.DroppedTables(); len(dropped) != 1 || dropped[0].Name != "oldrelease" {
		t.Errorf("dropped tables: %v", dropped)
	}
}

type countedComparison struct{ rechecks int }

func (*countedComparison) Await(context.Context) error { return nil }
func (*countedComparison) Compared() bool              { return true }
func (c *countedComparison) Recheck()                  { c.rechecks++ }

func TestARewindDuringATablesDeletionIsComparedAgain(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	entry := w.topicWithTable(c, "orders", nil)
	before := w.redis.Text("DUMP", "korvet:storage:tables")
	w.require(c.Live.Tables.DropTable(t.Context(), entry))
	dropped := c.Live.Tables.DroppedTables()[0]

	var comparison countedComparison
	remover := &TableRemover{Live: c.Live, Archive: c.Archive(), Comparison: &comparison}
	remover.DeleteFiles = func(ctx context.Context, _ metadata.Table) error {
		w.redis.Do("RESTORE", "korvet:storage:tables", "0", before, "REPLACE")
		_, err := c.Archive().ReadDrop(ctx, c.ClusterID, entry) // the record comes first
		return err
	}
	w.require(remover.Clear(t.Context(), dropped))

	remover.DeleteFiles = func(context.Context, metadata.Table) error { return errors.New("deleted a table in use") }
	w.require(remover.Clear(t.Context(), dropped))
	if comparison.rechecks != 1 {
		t.Errorf("%d comparisons, want 1", comparison.rechecks)
	}
}

func TestPruningRemovesOnlyOldDropRecords(t *testing.T) {
	w := newFixture(t)
	archive := w.source.Archive()
	_, err := archive.Write(t.Context(), &recoveryfile.State{ClusterID: "c", Number: 1})
	w.require(err)
	w.require(archive.RecordDrop(t.Context(), "c", metadata.Table{}, recoveryfile.Drop{}))

	for pruned, age := range []time.Duration{time.Hour, -time.Hour} {
		w.require(archive.PruneDrops(t.Context(), "c", time.Now().Add(-age)))
		listing, err := archive.Survey(t.Context(), "c")
		if err != nil || listing.Number != 1 || len(listing.Drops) != 1-pruned {
			t.Errorf("after pruning at the age %v: %+v, %v", age, listing, err)
		}
	}
}

// In a Cluster, the topics can be on another shard than the tables.
func TestATopicIsDeletedAgainIfOnlyTheTopicsAreRewound(t *testing.T) {
	w := newFixture(t)
	c := w.catchUp()
	topic, err := c.Live.Topics.Create(t.Context(), "orders", 1, map[string]string{"remote.storage.enable": "true"})
	w.require(err)
	w.require(c.Live.Deletions.DeletionDone(t.Context(), topic))
	w.require(c.Archive().RecordDrop(t.Context(), c.ClusterID, metadata.Table{TopicID: topic.ID}, recoveryfile.Drop{}))

	_, err = c.Run(t.Context(), func() {})

	if topics := c.Live.Topics.All(); err != nil || len(topics) > 0 {
		t.Errorf("topics %v, %v", topics, err)
	}
}
