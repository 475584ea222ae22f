package metadata

import (
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestATopicThatIsCreatedDuringItsRestoreHasAHigherID(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	restorer := &Restorer{Redis: redis.Client(), Namespace: "korvet"}

	// Redis's clock is behind the last id, so the next ones take their time from that.
	redis.Do("HSET", "korvet:topics", ":last", "7fffffff-0000-7000-8000-000000000000", ":rev", "1")
	for range 20 {
		restore, err := restorer.NewTopicRestore(t.Context(), &StoredState{}, "t", 1, false)
		if err == nil {
			err = restorer.BeginTopicRestore(t.Context(), restore)
		}
		if err != nil {
			t.Fatal(err)
		}
		if last := redis.Text("HGET", "korvet:topics", ":last"); last >= restore.ID.String() {
			t.Fatalf("the last id %s would hide a lost creation of %s", last, restore.ID)
		}

		created := create(t, s, "t")
		pending, err := s.Deletions.isPending(t.Context(), restore.ID)
		if created.ID.String() <= restore.ID.String() || !pending {
			t.Fatalf("the topic has the id %s and the restore %s, whose deletion is pending: %v, %v", created.ID, restore.ID, pending, err)
		}
		if _, err := restorer.NewTopicRestore(t.Context(), &StoredState{}, "t", 1, false); !errors.Is(err, ErrTopicExists) {
			t.Fatalf("got %v, want ErrTopicExists", err)
		}

		// Pending deletions would raise the next ids by themselves.
		redis.Do("HDEL", "korvet:topics", "t")
		redis.Do("DEL", "korvet:topics:deleting")
	}
}
