package groupcoord

import (
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestCommitsThatRedisLostAreStoredAgain(t *testing.T) {
	w := newFixture(t, 2)
	var server atomic.Int64
	for _, c := range w.all {
		c.Server = func() string { return fmt.Sprint(server.Load()) }
	}
	mustCommit := func(name string, offsets ...Offset) {
		t.Helper()
		w.clock.forward(time.Second)
		if err := commit(w.current(), name, nonMember, offsets...); err != nil {
			t.Fatal(err)
		}
	}
	mustCommit("old", offset(0, 1), offset(1, 1), offset(2, 1))
	snapshot := maps.Clone(w.store.groups["old"].offsets)
	mustCommit("old", offset(0, 2), offset(1, 2))
	mustCommit("new", offset(0, 7))

	w.store.mu.Lock()
	later := offset(1, 5)
	later.CommitMs = w.clock.Now().UnixMilli() + 1 // by another coordinator
	snapshot[later.TopicPartition] = later
	w.store.groups["old"].offsets = snapshot
	delete(w.store.groups, "new")
	w.store.mu.Unlock()
	server.Add(1)
	redistest.Eventually(t, "the commits to be checked", func() bool { return w.current().checkCommits("1") })

	w.owner.Store(1)
	for _, c := range []struct {
		group     string
		partition int32
		want      int64
	}{{"old", 0, 2}, {"old", 1, 5}, {"old", 2, 1}, {"new", 0, 7}} {
		if got, err := committed(w.current(), c.group, c.partition); err != nil || got != c.want {
			t.Errorf("group %s, partition %d: offset %d, %v; want %d", c.group, c.partition, got, err, c.want)
		}
	}
}

func TestOffsetThatWasDeletedElsewhereStaysDeleted(t *testing.T) {
	r := recentCommits{byGroup: map[string]map[TopicPartition]recentCommit{}}
	r.note("g", &op{set: []Offset{offset(0, 1)}}, nil, "a")
	for _, server := range []string{"a", "b"} {
		if lost := r.lost("g", nil, nil, server); len(lost) > 0 {
			t.Errorf("on server %s, %v are restored", server, lost)
		}
	}
}
