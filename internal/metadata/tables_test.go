package metadata

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func withTables(t testing.TB, broker int32) Options {
	opt := options(t, broker)
	opt.Tables = "file:///tier/korvet"
	return opt
}

func ensure(t testing.TB, s *Store, topic *Topic) Table {
	t.Helper()
	table, err := s.Tables.EnsureTable(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestAllBrokersGetTheSameTableForATopic(t *testing.T) {
	redis := redistest.Start(t)
	a, b := open(t, redis, withTables(t, 1)), open(t, redis, withTables(t, 2))
	topic := create(t, a, "Orders.eu-1")
	created := ensure(t, a, topic)
	if created.Name != "orders_eu_1" || created.Topic != topic.Name || created.TopicID != topic.ID {
		t.Errorf("the table is %+v", created)
	}
	prefix := "file:///tier/korvet/orders_eu_1-" + topic.ID.String()[:8] + "-"
	if folder, found := strings.CutPrefix(created.Location, prefix); !found || len(folder) != 8 {
		t.Errorf("it is at %s", created.Location)
	}
	if got := ensure(t, b, topic); got != created {
		t.Errorf("the other broker has %+v, want %+v", got, created)
	}
	if got, ok := a.Tables.TableOf(topic.ID); !ok || got != created {
		t.Errorf("in memory is %+v, %v", got, ok)
	}
	c := open(t, redis, options(t, 3))
	if got, ok := c.Tables.TableOf(topic.ID); !ok || got != created || len(c.Tables.Tables()) != 1 {
		t.Errorf("a broker that was started later has %+v, %v", got, ok)
	}
}

func TestTablesOfTwoTopicsNeverShareANameOrAFolder(t *testing.T) {
	redis := redistest.Start(t)
	a, b := open(t, redis, withTables(t, 1)), open(t, redis, withTables(t, 2))
	long := strings.Repeat("x", 249)
	names, folders := map[string]bool{}, map[string]bool{}
	for i, name := range []string{"a.b", "a-b", "A_b", "a_b_2", long, long[:248] + "y"} {
		s := []*Store{a, b}[i%2]
		table := ensure(t, s, create(t, s, name))
		folder := table.Location[strings.LastIndex(table.Location, "/")+1:]
		if names[table.Name] || folders[folder] || len(folder) > 255 {
			t.Errorf("%s has table %s in %s", name, table.Name, folder)
		}
		names[table.Name], folders[folder] = true, true
	}
	for _, want := range []string{"a_b", "a_b_2", "a_b_3", "a_b_2_2"} {
		if !names[want] {
			t.Errorf("no table is called %s: %v", want, names)
		}
	}
}

func TestATopicGetsANewTableOnceItsOldOneIsDropped(t *testing.T) {
	redis := redistest.Start(t)
	a, b := open(t, redis, withTables(t, 1)), open(t, redis, withTables(t, 2))
	topic := create(t, a, "t")
	old := ensure(t, a, topic)
	for range 2 { // as in a retry after a timeout
		if err := a.Tables.DropTable(t.Context(), old); err != nil {
			t.Fatal(err)
		}
	}
	if _, ok := a.Tables.TableOf(topic.ID); ok {
		t.Error("the topic still has the dropped table")
	}
	all, dropped := a.Tables.Tables(), a.Tables.DroppedTables()
	if len(all) != 0 || len(dropped) != 1 || dropped[0].DroppedMs == 0 || dropped[0].Location != old.Location {
		t.Errorf("tables are %+v, dropped ones %+v", all, dropped)
	}
	if err := b.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	next := ensure(t, b, topic)
	if next.Name != old.Name || next.Location == old.Location || next.TopicID != topic.ID {
		t.Errorf("the new table is %+v, the old one was %+v", next, old)
	}
	for range 2 {
		if err := b.Tables.ForgetTable(t.Context(), old); err != nil {
			t.Fatal(err)
		}
	}
	if got, ok := b.Tables.TableOf(topic.ID); !ok || got != next || len(b.Tables.Tables()) != 1 ||
		len(b.Tables.DroppedTables()) != 0 {
		t.Errorf("after the old one was forgotten: %+v, %v, %+v", got, ok, b.Tables.Tables())
	}
	if err := a.Tables.DropTable(t.Context(), old); err != nil { // a late retry
		t.Fatal(err)
	}
	if got, ok := a.Tables.TableOf(topic.ID); !ok || got != next || len(a.Tables.DroppedTables()) != 0 {
		t.Errorf("a late retry left %+v, %v, want %+v", got, ok, next)
	}
}

func TestARecreatedTopicKeepsItsTableName(t *testing.T) {
	redis := redistest.Start(t)
	s, other := open(t, redis, withTables(t, 1)), open(t, redis, withTables(t, 2))
	for name, progress := range map[string]func(*Topic, Table) error{
		"deletion_pending":  func(*Topic, Table) error { return nil },
		"dropped_elsewhere": func(_ *Topic, old Table) error { return other.Tables.DropTable(t.Context(), old) },
		"reserved_late": func(topic *Topic, _ Table) error {
			return other.Deletions.DeletionDone(t.Context(), topic)
		},
	} {
		topic := create(t, s, name)
		old := ensure(t, s, topic)
		if err := errors.Join(s.Topics.Delete(t.Context(), topic), progress(topic, old)); err != nil {
			t.Fatal(err)
		}
		if next := ensure(t, s, create(t, s, name)); next.Name != name || next.Location == old.Location {
			t.Errorf("the new table is %+v, the old one was %+v", next, old)
		}
	}
	if err := s.Heartbeat(t.Context()); err != nil || len(s.Tables.Tables()) != 3 ||
		len(s.Tables.DroppedTables()) != 3 {
		t.Errorf("tables %+v, dropped %+v, %v", s.Tables.Tables(), s.Tables.DroppedTables(), err)
	}
	lost := ensure(t, s, &Topic{Name: "lost", ID: uuid.New()})
	ensure(t, s, create(t, s, "lost"))
	if got, _ := s.Tables.TableOf(lost.TopicID); got != lost {
		t.Errorf("without a deletion on record the table became %+v", got)
	}
}

func TestNoTableIsReservedWithoutARemotePath(t *testing.T) {
	s := open(t, redistest.Start(t), options(t, 1))
	if _, err := s.Tables.EnsureTable(t.Context(), create(t, s, "t")); !errors.Is(err, ErrNoTables) {
		t.Errorf("error %v, want ErrNoTables", err)
	}
}

func TestInvalidTableEntriesAreSkipped(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, withTables(t, 1))
	good := ensure(t, s, create(t, s, "good"))
	id := uuid.NewString()
	for field, value := range map[string]string{
		"broken": "{", "empty": "{}",
		"other":      `{"name":"another","id":"` + id + `","location":"s3://b/x"}`,
		"slash":      `{"name":"slash","id":"` + id + `","location":"s3://b/"}`,
		":dropped:x": `{"name":"x","id":"` + id + `","location":"s3://b/y","dropped":1}`,
	} {
		redis.Do("HSET", s.conn.keys.tables(), field, value, ":rev", "x")
	}
	if err := s.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if all := s.Tables.Tables(); len(all) != 1 || all[0] != good || len(s.Tables.DroppedTables()) != 0 {
		t.Errorf("tables are %+v, %+v", all, s.Tables.DroppedTables())
	}
	for _, taken := range []string{"broken", "empty"} { // even an invalid entry keeps its name
		if table := ensure(t, s, create(t, s, taken)); table.Name != taken+"_2" {
			t.Errorf("table of %s is %s", taken, table.Name)
		}
	}
}

func TestTheHintOfATableIsKeptUntilItIsForgotten(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, withTables(t, 1))
	table := ensure(t, s, create(t, s, "t"))
	h := s.Tables.Hint()
	if n, err := h.Load(t.Context(), table.Location); n != 0 || err != nil {
		t.Errorf("before: %d, %v", n, err)
	}
	if err := h.Store(t.Context(), table.Location, 7); err != nil {
		t.Fatal(err)
	}
	if n, err := h.Load(t.Context(), table.Location); n != 7 || err != nil {
		t.Errorf("after: %d, %v, want 7", n, err)
	}
	if err := errors.Join(s.Tables.DropTable(t.Context(), table),
		s.Tables.ForgetTable(t.Context(), table)); err != nil {
		t.Fatal(err)
	}
	if n, err := h.Load(t.Context(), table.Location); n != 0 || err != nil {
		t.Errorf("once it is forgotten: %d, %v", n, err)
	}
}

func TestATableIsReservedInAFullRedis(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, withTables(t, 1))
	topic := create(t, s, "t")
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	table := ensure(t, s, topic)
	if err := errors.Join(s.Tables.DropTable(t.Context(), table),
		s.Tables.ForgetTable(t.Context(), table)); err != nil {
		t.Error(err)
	}
}

func TestRemoteStorageIsTurnedOnAgainOnceTheOldTableIsDropped(t *testing.T) {
	redis := redistest.Start(t)
	opt := withTables(t, 1)
	schema, _ := topicconfig.New(topicconfig.Options{RemoteStorage: true})
	opt.Schema = schema
	s := open(t, redis, opt)
	on := map[string]string{"remote.storage.enable": "true"}
	topic, err := s.Topics.Create(t.Context(), "t", 1, on)
	if err != nil {
		t.Fatal(err)
	}
	table := ensure(t, s, topic)
	off, err := s.Topics.Alter(t.Context(), topic, 1, map[string]string{"remote.log.delete.on.disable": "true"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Topics.checkRemoteStorage(t.Context(), off, on); err != nil {
		t.Errorf("turned on while the old table never had records: %v", err)
	}
	if err := s.Tables.CoverTable(t.Context(), table, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Topics.Alter(t.Context(), off, 1, on); !errors.Is(err, ErrTableDropPending) {
		t.Errorf("turned on while the old table is there: %v", err)
	}
	opt.BrokerID = 2
	if err := open(t, redis, opt).Tables.DropTable(t.Context(), table); err != nil { // by another process
		t.Fatal(err)
	}
	again, err := s.Topics.Alter(t.Context(), off, 1, on)
	if err != nil || !again.Config.RemoteStorage {
		t.Fatalf("turned on again: %v", err)
	}
	if next := ensure(t, s, again); next.Location == table.Location {
		t.Error("it has its old table")
	}
	kept, err := s.Topics.Alter(t.Context(), again, 1, nil) // which the API refuses
	if err == nil {
		_, err = s.Topics.Alter(t.Context(), kept, 1, on)
	}
	if err != nil {
		t.Errorf("turned off without the deletion, and on: %v", err)
	}
}

func TestOnlyAViewsOwnTableGetsItsName(t *testing.T) {
	opt := withTables(t, 1)
	opt.IsViewName = func(_ context.Context, name string) (bool, error) { return name == "a_b" || name == "a_b_2", nil }
	s := open(t, redistest.Start(t), opt)

	if table := ensure(t, s, create(t, s, "a-b")); table.Name != "a_b_3" {
		t.Errorf("another topic's table is %s", table.Name)
	}

	view, err := s.Topics.Create(t.Context(), "a_b", 1, map[string]string{topicconfig.MaterializedViewName: "true"})
	if err != nil {
		t.Fatal(err)
	}
	if table := ensure(t, s, view); table.Name != "a_b" {
		t.Errorf("the view's table is %s", table.Name)
	}
}
