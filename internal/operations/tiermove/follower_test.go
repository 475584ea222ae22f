package tiermove_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/operations/tiermove"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// redisWithTables returns a full Redis that has a table and a dropped one in a place.
func redisWithTables(t *testing.T, p movestate.Place) *metadata.Restorer {
	server := redistest.Start(t)
	redis := &metadata.Restorer{Redis: server.Client(), Namespace: "korvet"}
	check(t, metadata.Reclaim(t.Context(), redis.Redis, "korvet", "cluster", "test"))

	_, err := redis.Table(t.Context(), metadata.Table{Name: "a", TopicID: uuid.New(), Location: p.Folder + "a-1"})
	check(t, err)
	check(t, redis.DroppedTable(t.Context(), metadata.Table{Name: "b", TopicID: uuid.New(), Location: p.Folder + "b-1"}))
	server.Do("HSET", "korvet:meta", "store_label", p.Folder+"_cluster/cluster")
	server.Do("CONFIG", "SET", "maxmemory", "1")
	return redis
}

// requireOnlyFollows checks that a process can start on one place and on none of the others.
func requireOnlyFollows(t *testing.T, redis *metadata.Restorer, right movestate.Place, others ...movestate.Place) {
	t.Helper()
	for _, p := range slices.Concat(others, []movestate.Place{{}, newPlace(t)}) {
		err := (&tiermove.Follower{Place: p, Redis: redis}).Follow(t.Context())
		if !errors.Is(err, movestate.ErrWrongStore) {
			t.Fatalf("a process with %q: %v", p.Folder, err)
		}
	}

	check(t, (&tiermove.Follower{Place: right, Redis: redis}).Follow(t.Context()))
	state, err := redis.ReadState(t.Context())
	check(t, err)
	if state.Tables[0].Location != right.Folder+"a-1" || !state.Dropped[right.Folder+"b-1"] {
		t.Fatalf("Redis has %v and %v, want them in %s", state.Tables, state.Dropped, right.Folder)
	}
}

func TestProcessesFollowEveryMove(t *testing.T) {
	t.Parallel()
	first, second, third := newPlace(t), newPlace(t), newPlace(t)
	put(t, first, backupName, "backup")
	redis, rewound := redisWithTables(t, first), redisWithTables(t, first)

	check(t, errorOf(stoppedMover(first, second).Finish(t.Context())))
	requireOnlyFollows(t, redis, second, first)

	check(t, errorOf(stoppedMover(second, third).Finish(t.Context())))
	requireOnlyFollows(t, redis, third, first, second)
	requireOnlyFollows(t, rewound, third, first, second)

	check(t, first.Store.Clear(t.Context(), first.Folder))
	requireOnlyFollows(t, redis, third, first)

	check(t, errorOf(stoppedMover(third, first).Finish(t.Context())))
	requireOnlyFollows(t, redis, first, second, third)
}

func TestNoProcessWritesToAFormerStore(t *testing.T) {
	t.Parallel()
	source, target := newPlace(t), newPlace(t)
	put(t, source, backupName, "backup")
	redis := redisWithTables(t, source)
	unseen := &tiermove.Follower{Place: source, Redis: redis}
	check(t, unseen.Verify(t.Context(), true, source.Folder+"a-1/file"))

	check(t, errorOf(stoppedMover(source, target).Finish(t.Context())))
	requireError(t, unseen.Verify(t.Context(), true, source.Folder+"a-1/file"), movestate.PathOf(target.Folder))

	moved := &tiermove.Follower{Place: target, Redis: redis}
	check(t, moved.Verify(t.Context(), true, target.Folder+"a-1/file"))
	requireError(t, moved.Verify(t.Context(), false, source.Folder+"a-1/file"), "the tier has moved")
}

func TestAnEmptyDirectoryIsNotTakenForTheTargetOfAMove(t *testing.T) {
	t.Parallel()
	redis := redisWithTables(t, movestate.Place{Folder: "s3://lake/korvet/"})
	unmounted := &tiermove.Follower{Place: newPlace(t), Redis: redis}
	requireError(t, unmounted.Follow(t.Context()), "its tables are in s3://lake")

	put(t, unmounted.Place, "_cluster/cluster", "") // as the error advises for a store that is lost
	check(t, unmounted.Follow(t.Context()))
}

func TestAProcessThatOutlivesAMoveLeavesItsBucket(t *testing.T) {
	t.Parallel()
	server := storetest.Start(t)
	bucket, err := objstore.Open(t.Context(), server.Location(), server.Options(""))
	check(t, err)
	source := movestate.Place{Store: bucket, Folder: server.Location() + "/korvet/"}
	put(t, source, backupName, "backup")
	survivor := &tiermove.Follower{Place: source, Redis: redisWithTables(t, source)}
	check(t, survivor.Follow(t.Context()))

	check(t, errorOf(stoppedMover(source, newPlace(t)).Finish(t.Context())))
	check(t, survivor.Follow(t.Context())) // Redis is back, and does not know of the move yet.
	requireError(t, survivor.Verify(t.Context(), true, source.Folder+"a-1/file"), "the tier has moved")
}
