package metadata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func options(t testing.TB, broker int32) Options {
	t.Helper()
	schema, problems := topicconfig.New(topicconfig.Options{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return Options{
		Namespace: "korvet", BrokerID: broker, Host: fmt.Sprint("broker", broker), Port: 9092, CreatedBy: "korvet test",
		Timeout: 20 * time.Second, Schema: schema, Log: slog.New(slog.NewTextHandler(io.Discard, nil)),
	}
}

func open(t testing.TB, redis *redistest.Server, opt Options) *Store {
	t.Helper()
	s, err := Open(context.Background(), redis.Client(), opt)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	if err := s.Join(context.Background()); err != nil {
		t.Fatalf("join: %v", err)
	}
	return s
}

func create(t testing.TB, s *Store, name string) *Topic {
	t.Helper()
	topic, err := s.Topics.Create(t.Context(), name, 3, map[string]string{"retention.ms": "5"})
	if err != nil {
		t.Fatal(err)
	}
	return topic
}

func TestTopicCreatedOnOneBrokerIsFoundOnAnotherAtOnce(t *testing.T) {
	redis := redistest.Start(t)
	a, b := open(t, redis, options(t, 1)), open(t, redis, options(t, 2))
	for i := range 100 {
		created := create(t, a, fmt.Sprintf("t%d", i))
		byName, err := b.Topics.Topic(t.Context(), created.Name)
		if err != nil || byName.ID != created.ID || byName.Config.RetentionMs != 5 {
			t.Fatalf("by name on the other broker: %+v, %v, want id %s", byName, err, created.ID)
		}
		created = create(t, a, fmt.Sprintf("u%d", i))
		if byID, err := b.Topics.TopicByID(t.Context(), created.ID); err != nil || byID.Name != created.Name {
			t.Fatalf("by id on the other broker: %+v, %v, want %s", byID, err, created.Name)
		}
	}
}

func TestATopicIsFoundOnABrokerThatHasJustMissedIt(t *testing.T) {
	redis := redistest.Start(t)
	now := time.Now()
	withoutTime := options(t, 2)
	withoutTime.Now = func() time.Time { return now }
	a, b := open(t, redis, options(t, 1)), open(t, redis, withoutTime)

	_, err := b.Topics.Topic(t.Context(), "t")
	if !errors.Is(err, ErrUnknownTopic) {
		t.Fatalf("before the creation: %v, want ErrUnknownTopic", err)
	}

	created := create(t, a, "t")
	found, err := b.Topics.Topic(t.Context(), "t")
	if err != nil || found.ID != created.ID {
		t.Errorf("after the creation: %+v, %v, want id %s", found, err, created.ID)
	}
}

func TestOwnChangesAreSeenInOrderWithoutAReload(t *testing.T) {
	s := open(t, redistest.Start(t), options(t, 1))
	v1 := create(t, s, "t")
	v2, err := s.Topics.Alter(t.Context(), v1, 5, map[string]string{"max.message.bytes": "100"})
	if err != nil || v2.Version != 2 || v2.Partitions != 5 || v2.ID != v1.ID ||
		v2.Config.MaxMessageBytes != 100 || v2.Config.RetentionMs == 5 {
		t.Fatalf("altered to %+v, %v", v2, err)
	}
	if got, _ := s.Topics.Topic(t.Context(), "t"); got != v2 {
		t.Errorf("read %+v after the change", got)
	}
	if v1.Partitions != 3 {
		t.Error("the earlier version was modified")
	}
	if _, err := s.Topics.Alter(t.Context(), v1, 7, nil); !errors.Is(err, ErrVersionConflict) {
		t.Errorf("change of an old version: %v, want a conflict", err)
	}
	if _, err := s.Topics.Create(t.Context(), "t", 1, nil); !errors.Is(err, ErrTopicExists) {
		t.Errorf("create again: %v, want ErrTopicExists", err)
	}
	if err := s.Topics.Delete(t.Context(), v1); err != nil {
		t.Fatalf("delete with an outdated version: %v", err)
	}
	if _, err := s.Topics.Topic(t.Context(), "t"); !errors.Is(err, ErrUnknownTopic) {
		t.Errorf("read after deletion: %v, want ErrUnknownTopic", err)
	}
	if _, err := s.Topics.TopicByID(t.Context(), v1.ID); !errors.Is(err, ErrUnknownTopicID) {
		t.Errorf("read by id after deletion: %v, want ErrUnknownTopicID", err)
	}
	if _, err := s.Topics.Alter(t.Context(), v2, 7, nil); !errors.Is(err, ErrUnknownTopic) {
		t.Errorf("alter after deletion: %v, want ErrUnknownTopic", err)
	}
	if err := s.Topics.Delete(t.Context(), v2); !errors.Is(err, ErrUnknownTopic) {
		t.Errorf("delete again: %v, want ErrUnknownTopic", err)
	}
}

func TestEachIncarnationOfATopicHasAHigherID(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	var last uuid.UUID
	for range 50 {
		topic := create(t, s, "t")
		if topic.ID.String() <= last.String() || topic.ID.Version() != 7 || topic.ID.Variant() != uuid.RFC4122 {
			t.Fatalf("id %s after %s", topic.ID, last)
		}
		last = topic.ID
		if err := s.Topics.Delete(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTopicIDsRiseAfterAFailoverOrAClockJump(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	future := "0fffffff-ffff-7000-8000-000000000000"
	redis.Do("HSET", "korvet:topics:deleting", future, "{}")
	first := create(t, s, "t")
	if first.ID.String() <= future {
		t.Errorf("id %s is not above that of a topic being deleted", first.ID)
	}
	redis.Do("HSET", "korvet:topics", ":last", "1fffffff-ffff-7000-8000-000000000000")
	if second := create(t, s, "u"); second.ID.String() <= "1fffffff-ffff-7000-8000-000000000000" {
		t.Errorf("id %s is not above the last one issued", second.ID)
	}
}

func TestDeletionListsEveryPartitionAddedMeanwhile(t *testing.T) {
	redis := redistest.Start(t)
	a, b := open(t, redis, options(t, 1)), open(t, redis, options(t, 2))
	old := create(t, a, "t")
	theirs, err := b.Topics.Topic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Topics.Alter(t.Context(), theirs, 9, nil); err != nil {
		t.Fatal(err)
	}
	if err := a.Topics.Delete(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	select {
	case <-a.Deletions.Deleted():
	default:
		t.Error("the worker was not woken")
	}
	list, err := b.Deletions.Pending(t.Context())
	if err != nil || len(list) != 1 || list[0].Partitions != 9 || list[0].ID != old.ID {
		t.Fatalf("deletions %+v, %v, want one of 9 partitions", list, err)
	}
	if err := b.Deletions.DeletionDone(t.Context(), list[0]); err != nil {
		t.Fatal(err)
	}
	if list, err := a.Deletions.Pending(t.Context()); err != nil || len(list) != 0 {
		t.Errorf("deletions %+v, %v after the last was done", list, err)
	}
}

func TestHeartbeatLoadsOtherBrokersChanges(t *testing.T) {
	redis := redistest.Start(t)
	a, b := open(t, redis, options(t, 1)), open(t, redis, options(t, 2))
	create(t, a, "kept")
	gone := create(t, a, "gone")
	if err := b.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.Topics.Delete(t.Context(), gone); err != nil {
		t.Fatal(err)
	}
	create(t, a, "added")
	if err := b.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, topic := range b.Topics.All() {
		names = append(names, topic.Name)
	}
	if got := strings.Join(names, " "); got != "added kept" {
		t.Errorf("topics %q, want added and kept", got)
	}
}

func TestSurvivesRestartWithSameIDs(t *testing.T) {
	redis := redistest.Start(t, "--appendonly", "yes", "--appendfsync", "always")
	a := open(t, redis, options(t, 1))
	created := create(t, a, "t")
	redis.Restart()
	b := open(t, redis, options(t, 1))
	got, err := b.Topics.Topic(t.Context(), "t")
	if err != nil || got.ID != created.ID || !maps.Equal(got.Configs, created.Configs) ||
		b.Cluster.ID() != a.Cluster.ID() || len(b.Cluster.ID()) != 22 {
		t.Errorf("after a restart %+v, %v, cluster %s; before %+v, cluster %s",
			got, err, b.Cluster.ID(), created, a.Cluster.ID())
	}
}

func TestABrokerStartsAgainOnARedisThatLostEverythingWhileItRan(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	redis.Do("FLUSHALL")
	if err := s.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if again := open(t, redis, options(t, 1)); again.Cluster.ID() != s.Cluster.ID() {
		t.Errorf("cluster %s, before it was %s", again.Cluster.ID(), s.Cluster.ID())
	}
}

func TestReadsAreServedFromTheCacheWhileRedisIsDown(t *testing.T) {
	redis := redistest.Start(t, "--appendonly", "yes", "--appendfsync", "always")
	s := open(t, redis, options(t, 1))
	created := create(t, s, "t")
	redis.Kill()
	if got, err := s.Topics.Topic(t.Context(), "t"); err != nil || got.ID != created.ID {
		t.Errorf("read of a known topic: %+v, %v", got, err)
	}
	if _, err := s.Topics.Topic(t.Context(), "other"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("read of a topic that is not in memory: %v, want ErrUnavailable", err)
	}
	if _, err := s.Topics.Create(t.Context(), "u", 1, nil); !errors.Is(err, ErrUnavailable) {
		t.Errorf("create: %v, want ErrUnavailable", err)
	}
	if err := s.Heartbeat(t.Context()); !errors.Is(err, ErrUnavailable) {
		t.Errorf("heartbeat: %v, want ErrUnavailable", err)
	}
	if err := s.Topics.Delete(t.Context(), created); !errors.Is(err, ErrUnavailable) {
		t.Errorf("delete: %v, want ErrUnavailable", err)
	}
	if len(s.Cluster.Nodes()) != 1 || len(s.Topics.All()) != 1 {
		t.Errorf("%d brokers and %d topics in memory, want one each", len(s.Cluster.Nodes()), len(s.Topics.All()))
	}
	redis.Restart()
	redistest.Eventually(t, "a heartbeat to succeed", func() bool { return s.Heartbeat(t.Context()) == nil })
	redistest.Eventually(t, "a creation to succeed", func() bool { // the client may pick a broken connection
		_, err := s.Topics.Create(t.Context(), "u", 1, nil)
		return err == nil || errors.Is(err, ErrTopicExists)
	})
}

func TestFrozenRedisFailsCallsWithinTheTimeout(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	patient := s.conn.timeout
	s.conn.timeout = 50 * time.Millisecond
	redis.Pause()
	if _, err := s.Topics.Create(t.Context(), "t", 1, nil); !errors.Is(err, ErrUnavailable) {
		t.Errorf("create: %v, want ErrUnavailable", err)
	}
	s.conn.timeout = patient
	redis.Resume()
	redistest.Eventually(t, "a heartbeat to succeed", func() bool { return s.Heartbeat(t.Context()) == nil })
}

func TestFullRedisAcceptsAlterAndDeleteButNotCreate(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	topic := create(t, s, "t")
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	if err := s.Heartbeat(t.Context()); err != nil {
		t.Errorf("heartbeat: %v", err)
	}
	_, err := s.Topics.Create(t.Context(), "u", 1, nil)
	if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "OOM") {
		t.Errorf("create: %v, want ErrUnavailable because of OOM", err)
	}
	topic, err = s.Topics.Alter(t.Context(), topic, 3, map[string]string{"retention.ms": "1"})
	if err != nil {
		t.Fatalf("alter: %v", err)
	}
	if err := s.Topics.Delete(t.Context(), topic); err != nil {
		t.Fatalf("delete: %v", err)
	}
	list, err := s.Deletions.Pending(t.Context())
	if err != nil || len(list) != 1 {
		t.Fatalf("deletions %+v, %v", list, err)
	}
	if err := s.Deletions.DeletionDone(t.Context(), list[0]); err != nil {
		t.Errorf("end of the deletion: %v", err)
	}
}

func TestInvalidTopicEntriesAreSkipped(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	create(t, s, "t")
	redis.Do("HSET", "korvet:topics", "hand", "made", "wrong", `{"name":"other"}`,
		"huge", `{"name":"huge","id":"01890a5d-ac96-774b-bcce-b302099a8057","partitions":2147483647}`,
		":rev", "changed")
	if err := s.Heartbeat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := len(s.Topics.All()); n != 1 {
		t.Errorf("%d topics, want 1", n)
	}
	if _, err := s.Topics.Topic(t.Context(), ":rev"); !errors.Is(err, ErrUnknownTopic) {
		t.Errorf("topic :rev: %v, want ErrUnknownTopic", err)
	}
}

func TestListOfDeletionsKeepsTheNewestVersion(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	v1 := create(t, s, "t")
	v2, err := s.Topics.Alter(t.Context(), v1, 9, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Topics.Delete(t.Context(), v2); err != nil {
		t.Fatal(err)
	}
	// A worker may have read the list before the change.
	final, err := s.Deletions.CommitDeletion(t.Context(), v1)
	if err != nil || final.Partitions != 9 {
		t.Errorf("committed %+v, %v, want 9 partitions", final, err)
	}
	if list, err := s.Deletions.Pending(t.Context()); err != nil || len(list) != 1 || list[0].Partitions != 9 {
		t.Errorf("deletions %+v, %v, want one of 9 partitions", list, err)
	}
}
