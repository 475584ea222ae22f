package recoveryfile

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/replicatest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// rig is a writer on a real Redis and a directory, with its own clock. It stands in for the other dependencies.
type rig struct {
	*testing.T
	redis   *redistest.Server
	store   *storetest.Cut
	writer  *Writer
	now     time.Time
	topics  []*metadata.Topic
	active  []activity.ID
	log     strings.Builder
	writes  int
	ranges  int // partitions read
	failing bool
	rewound bool

	successes int // rounds after which the backup was up to date
	unchecked error
}

func (r *rig) All() []*metadata.Topic              { return r.topics }
func (r *rig) RefreshTopics(context.Context) error { return nil }
func (r *rig) ConfigsRevision() string             { return "" }
func (r *rig) Written(int)                         { r.writes++ }
func (r *rig) Current(time.Time)                   { r.successes++ }
func (r *rig) Failing(failing bool)                { r.failing = failing }

func newRig(t *testing.T, topics int) *rig {
	t.Parallel()
	store, err := objstore.Open(t.Context(), "file:///", objstore.S3{})
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{T: t, redis: redistest.Start(t), store: storetest.NewCut(store), now: time.Now()}
	for i := range topics {
		r.topics = append(r.topics, &metadata.Topic{Name: fmt.Sprint("t", i), ID: uuid.New(), Partitions: 2})
	}
	r.redis.Do("HSET", "korvet:meta", "cluster_id", "c", "generation", "1")
	client := r.redis.Client()
	sources := Sources{
		Redis: Redis{client, "korvet"}, Metadata: r, Groups: groupcoord.NewRedisStore(client, "korvet", "", time.Minute),
		LogRanges: func(_ context.Context, keys []redisstream.Keys) ([]redisstream.LogRange, error) {
			r.ranges += len(keys)
			return make([]redisstream.LogRange, len(keys)), nil
		},
		Activity: func(context.Context) (active []activity.ID, complete bool) {
			active, r.active = r.active, nil
			return active, true
		},
		Format:    func() int { return metadata.NewestFormat },
		Unchecked: func() error { return r.unchecked },
		Rewound:   func() { r.rewound = true },
	}
	settings := Settings{ClusterID: "c", Generation: "1", Interval: 30 * time.Second}
	archive := NewArchive(r.store, "file://"+t.TempDir()+"/")
	r.writer = NewWriter(settings, sources, archive, r, slog.New(slog.NewTextHandler(&r.log, nil)))
	return r
}

// after advances the clock, runs a round, and returns how many versions it wrote.
func (r *rig) after(d time.Duration) int {
	before := r.writes
	r.now = r.now.Add(d)
	r.writer.report(r.Context(), r.writer.round(r.Context(), r.now, false))
	return r.writes - before
}

func (r *rig) expect(what string, d time.Duration, writes int) {
	r.Helper()
	if got := r.after(d); got != writes {
		r.Fatalf("%s: %d writes, want %d\n%s", what, got, writes, &r.log)
	}
}

func (r *rig) addACL(n int) {
	r.redis.Do("HSET", "korvet:acls", fmt.Sprint(n), "1", ":rev", fmt.Sprint(n))
}

func (r *rig) commit(offset, timeMs int) {
	r.redis.Do("SADD", "korvet:broker:groups", "g")
	r.redis.Do("HSET", "korvet:broker:commit:g", "t0:0", fmt.Sprintf("%d -1 %d 0 %s", offset, timeMs, r.topics[0].ID))
	r.active = []activity.ID{activity.IDOf(GroupActivity)}
}

func (r *rig) newest() Found {
	r.Helper()
	found, err := r.writer.archive.Newest(r.Context(), "")
	if err != nil || found.State == nil {
		r.Fatalf("found %+v, %v", found, err)
	}
	return found
}

// Without a key, users are left out, but doctor and recover must learn that there are some.
func TestFirstUserOfAnIdleClusterIsNoted(t *testing.T) {
	r := newRig(t, 1)
	r.expect("the first round", 0, 1)
	r.expect("no change", time.Minute, 0)
	r.redis.Do("HSET", "korvet:users", "user:a", "verifier", "secret", "s", ":rev", "1")
	r.expect("the first user", hashPoll, 1)
	if s := r.newest(); !s.HasUsers || s.SealedUsers != nil {
		t.Errorf("users %v, sealed %q", s.HasUsers, s.SealedUsers)
	}
	r.redis.Do("HSET", "korvet:users", "user:b", "verifier", ":rev", "2")
	r.expect("another user", hashPoll, 0)
}

func TestOnlyChangesAreWritten(t *testing.T) {
	r := newRig(t, 10_000)
	r.expect("the first round", 0, 1)
	r.expect("no change", time.Minute, 0)
	r.ranges = 0
	r.store.Limit(-1, storetest.Before, nil)
	if r.expect("idle", time.Hour, 0); r.ranges != 0 || r.store.Passed() != 0 {
		t.Errorf("an idle round read %d partitions and sent %d requests to the store", r.ranges, r.store.Passed())
	}
	r.commit(5, 1)
	r.expect("a commit before the interval", time.Second, 0)
	r.expect("a commit after the interval", 30*time.Second, 1)
	r.commit(5, 2)
	r.expect("the same offset again", 30*time.Second, 0)
	r.redis.Do("HSET", "korvet:users", "user:a", "verifier", "secret", "s", ":rev", "1")
	r.addACL(1)
	r.redis.Do("CONFIG", "SET", "maxmemory", "1")
	r.expect("an ACL, with Redis full", hashPoll, 1)
	s := r.newest()
	if len(s.Topics) != 10_000 || s.Groups[0].Offsets[0].Offset != 5 || len(s.Hashes) != 1 || !s.HasUsers || s.SealedUsers != nil {
		t.Errorf("%d topics, groups %v, hashes %v, users %v %q", len(s.Topics), s.Groups, s.Hashes, s.HasUsers, s.SealedUsers)
	}
	r.writer.state, r.writer.stored = nil, nil
	r.expect("another worker takes over", time.Second, 0)
}

func TestAGoodBackupOutlivesARewoundOrEmptyRedis(t *testing.T) {
	r := newRig(t, 1)
	for n := range 3 {
		r.addACL(n)
		r.expect("an ACL", hashPoll, 1)
	}
	r.redis.Do("DEL", "korvet:acls")
	r.redis.Do("HSET", "korvet:meta", "backup", "1")
	for range 3 {
		r.expect("a rewound Redis", hashPoll, 0)
	}
	if !r.rewound || !r.failing {
		t.Fatalf("the rewind was reported: %v; the backup counts as failing: %v", r.rewound, r.failing)
	}
	archive := r.writer.archive
	location, err := archive.Save(t.Context(), r.newest().State)
	if err == nil {
		err = r.writer.sources.Redis.CaughtUp(t.Context(), "1", 1, 3)
	}
	if err != nil {
		t.Fatal(err)
	}
	for n := range 2 * versions {
		r.addACL(100 + n)
		r.expect("an ACL after the rewind", hashPoll, 1)
	}
	if saved, err := archive.Read(t.Context(), location); err != nil || len(saved.Hashes[ACLs]) != 3 {
		t.Errorf("saved %+v, %v", saved, err)
	}
	if all, err := archive.list(t.Context(), ""); len(all) != versions+1 {
		t.Errorf("versions %v, %v\n%s", all, err, &r.log)
	}

	good := r.newest()
	r.redis.Do("FLUSHALL")
	for range 3 {
		r.expect("an empty Redis", hashPoll, 0)
	}
	if err := r.store.Put(t.Context(), good.Location, strings.NewReader("damaged")); err != nil {
		t.Fatal(err)
	}
	if err := r.store.Delete(t.Context(), []string{strings.Replace(good.Location, "/c/", "/c/"+savedPrefix, 1)}); err != nil {
		t.Fatal(err)
	}
	if older := r.newest(); older.Number != good.Number-1 || len(older.Corrupt) != 1 {
		t.Errorf("fell back from %d to %d, past %v", good.Number, older.Number, older.Corrupt)
	}
}

func TestNoBackupIsWrittenBeforeRedisIsComparedWithTheStore(t *testing.T) {
	r := newRig(t, 1)
	r.addACL(1)
	r.expect("the first round", 0, 1)

	r.unchecked = errors.New("not compared")
	r.redis.Do("DEL", "korvet:acls") // as after a rewind of that shard alone
	for range 2 {
		r.expect("before the comparison", hashPoll, 0)
	}
	if !r.failing || !strings.Contains(r.log.String(), "not compared") {
		t.Errorf("the backup counts as failing: %v\n%s", r.failing, &r.log)
	}

	r.addACL(1)
	r.addACL(2)
	r.unchecked = nil
	r.expect("after the comparison", 0, 1)
	if acls := r.newest().Hashes[ACLs]; len(acls) != 2 || r.failing {
		t.Errorf("the backup has %v, and counts as failing: %v", acls, r.failing)
	}
}

// The next primary would lack the backup's number, and so would seem to have been rewound.
func TestAPrimaryThatIsCutOffFromItsReplicasIsNotBackedUp(t *testing.T) {
	r := newRig(t, 1)
	pair := replicatest.Start(t, r.redis)
	r.writer.sources.Redis.Client = pair.Client
	r.expect("with the replica", 0, 1)

	pair.Cut()
	r.addACL(1)
	r.expect("without it", hashPoll, 0)
	if stored, known := r.newest().Number, pair.Replica.Text("HGET", "korvet:meta", "backup"); fmt.Sprint(stored) != known {
		t.Errorf("the store has backup %d, and the new primary knows of %s", stored, known)
	}
}

func TestABackupWaitsForTheReplicasOfTheLogs(t *testing.T) {
	r := newRig(t, 1)
	messages := replicatest.Start(t, redistest.Start(t))
	r.writer.sources.Messages = messages.Client
	r.expect("with the replica", 0, 1)

	messages.Cut()
	r.commit(1, 1)
	r.expect("without it", r.writer.Interval, 0)
}

func TestStateOfAnEarlierPrimaryIsNotBackedUp(t *testing.T) {
	r := newRig(t, 1)
	pair := replicatest.Start(t, r.redis)
	r.writer.sources.Redis.Client = pair.Client
	r.expect("with the replica", 0, 1)

	pair.Cut()
	r.addACL(1)
	r.expect("without it", hashPoll, 0)

	successor := replicatest.Start(t, pair.Replica).Client
	r.writer.sources.Redis.Client = successor
	r.writer.state.Redis.Client = successor
	r.expect("on the successor, which lacks the change", 0, 0)
	if r.writer.failures > 0 {
		t.Errorf("the backup still fails:\n%s", &r.log)
	}
}

func TestBackupIsCurrentWhileIdleButNotWhileAChangeIsUnwritten(t *testing.T) {
	r := newRig(t, 1)
	r.expect("the first backup", 0, 1)
	r.expect("an idle cluster", time.Hour, 0)

	r.store.Limit(0, storetest.Before, nil)
	r.addACL(1)
	r.expect("a failing store", hashPoll, 0)
	r.expect("no further change", retryPause, 0)
	if r.successes != 2 {
		t.Errorf("the backup was current after %d rounds", r.successes)
	}
}

func TestAFailingBackupIsReportedAndRetried(t *testing.T) {
	r := newRig(t, 1)
	r.store.Limit(0, storetest.Before, nil)
	for range 5 {
		r.expect("a failing store", retryPause, 0)
	}
	progress, err := r.writer.sources.Redis.Progress(t.Context())
	if !r.failing || !strings.Contains(progress.Failure, storetest.ErrCut.Error()) || strings.Count(r.log.String(), "WARN") != 1 {
		t.Errorf("failing %v, progress %+v, %v\n%s", r.failing, progress, err, &r.log)
	}
	if _, err := r.writer.archive.Newest(t.Context(), ""); !errors.Is(err, storetest.ErrCut) {
		t.Errorf("an outage must not look like a missing backup: %v", err)
	}
	r.store.Limit(-1, storetest.Before, nil)
	r.expect("the store is back", retryPause, 1)
	if progress, err := r.writer.sources.Redis.Progress(t.Context()); r.failing || progress.Failure != "" || err != nil {
		t.Errorf("failing %v, progress %+v, %v", r.failing, progress, err)
	}
}

func TestViewsAreWrittenWithoutTheirReportsAndRequests(t *testing.T) {
	r := newRig(t, 1)
	r.expect("the first round", 0, 1)
	r.expect("no change", time.Minute, 0)

	r.redis.Do("HSET", "korvet:views:status", "v", "{}")
	r.redis.Do("HSET", "korvet:views:requests", "v:token", "")
	r.expect("a report and a request", hashPoll, 0)

	r.redis.Do("HSET", "korvet:views", "v", "{}", ":rev", "1")
	r.expect("a view", hashPoll, 1)
	if hashes := r.newest().Hashes; len(hashes) != 1 || !slices.Equal(hashes[Views], []Field{{"v", "{}"}}) {
		t.Errorf("the hashes are %v", hashes)
	}
}
