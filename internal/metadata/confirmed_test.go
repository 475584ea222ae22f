package metadata

import (
	"errors"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/replicatest"
)

func TestChangesThatTheReplicasLackAreNotConfirmed(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	withTables := func(id int32) Options {
		opt := options(t, id)
		opt.Tables = "file:///tier"
		return opt
	}

	redis := redistest.Start(t)
	pair := replicatest.Start(t, redis)
	worker, err := Open(ctx, pair.Client, withTables(1))
	check(nil, err)
	expect := func(dropped int, topics ...string) {
		t.Helper()
		check(nil, worker.Heartbeat(ctx))
		var names []string
		for _, topic := range worker.Confirmed.Topics() {
			names = append(names, topic.Name)
		}
		if got := worker.Confirmed.DroppedTables(); len(got) != dropped || !slices.Equal(names, topics) {
			t.Errorf("confirmed are the topics %v and the drops %v, want %v and %d", names, got, topics, dropped)
		}
	}

	broker := open(t, redis, withTables(2)) // it waits for no replica, like one whose wait is about to fail
	altered, kept := create(t, broker, "altered"), create(t, broker, "kept")
	check(broker.Topics.Create(ctx, "default", 1, nil))
	drop := func() {
		t.Helper()
		table, err := broker.Tables.EnsureTable(ctx, kept)
		check(nil, errors.Join(err, broker.Tables.DropTable(ctx, table)))
	}
	drop()
	expect(1, "altered", "default", "kept")
	check(worker.Confirmed.EnsureTable(ctx, altered))

	pair.Cut()
	drop()
	created := create(t, broker, "created")
	check(broker.Tables.EnsureTable(ctx, created))
	check(broker.Topics.Alter(ctx, altered, 3, map[string]string{"retention.ms": "1"}))
	expect(0, "default", "kept")

	redis.Do("HSET", "korvet:configs", "broker:", `{"log.retention.ms":"1"}`, revisionField, "changed")
	expect(0, "kept")
	if _, err := worker.Confirmed.EnsureTable(ctx, created); !errors.Is(err, ErrUnavailable) {
		t.Errorf("the table of an unconfirmed topic: %v", err)
	}
	if _, err := worker.Topics.ReadAll(ctx); err == nil {
		t.Error("unconfirmed topics were read as complete")
	}
}
