package groupcoord

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Coordinators with random clocks commit, before and after Redis returns to a snapshot.
func TestCommitsAreOrderedWhateverTheClocks(t *testing.T) {
	type state struct {
		commit  Offset
		writers Writers
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		token := Token(1_000_000)
		next := func(s state, claim bool) state {
			if claim {
				token += Token(1 + rnd.IntN(3000))
				s.writers = append(Writers{token}, s.writers...)
			}
			e := &entry{token: token, offsets: map[TopicPartition]Offset{{}: s.commit}}
			s.commit = Offset{Offset: rnd.Int64N(1 << 40), CommitMs: 900 + rnd.Int64N(200)}
			e.orderCommit(&s.commit)
			return s
		}
		replaces := func(saved, stored state) bool {
			return stored.writers.ForkFrom(saved.writers).Outdated(&stored.commit, &saved.commit)
		}

		history := []state{next(state{}, true)}
		for i := range 6 {
			history = append(history, next(history[i], rnd.IntN(2) == 0))
		}

		for i, snapshot := range history {
			afterRewind := next(snapshot, true)
			for j, saved := range history {
				if replaces(saved, snapshot) != (j > i) {
					t.Fatalf("commit %d replaces commit %d is not %t: %+v", j, i, j > i, history)
				}
				if replaces(saved, afterRewind) {
					t.Fatalf("%+v replaces the later %+v", saved, afterRewind)
				}
			}
		}
	}
}

func TestRedisListsTheLatestClaimsThatCommitted(t *testing.T) {
	store := NewRedisStore(redistest.Start(t).Client(), "korvet", "test", time.Minute)
	var want Writers
	for i := range 3 * maxWriters {
		token, _, err := store.Claim(t.Context(), "g")
		for range i % 3 {
			if err == nil {
				err = store.Commit(t.Context(), "g", token, []Offset{offset(0, 1)}, nil)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if i%3 > 0 {
			want = slices.Insert(want, 0, token)
		}
	}

	_, got, err := store.Committed(t.Context(), "g")
	if !slices.Equal(got, want[:maxWriters]) {
		t.Fatalf("the writers are %v, %v; want %v", got, err, want[:maxWriters])
	}
	displaced := want[maxWriters+1:]
	if displaced.ForkFrom(got) != math.MaxInt64 || got.ForkFrom(displaced) != 0 {
		t.Error("writers that have left the list do not count as earlier")
	}
}

func TestARememberedCommitDoesNotReplaceThatOfALaterCoordinator(t *testing.T) {
	remembered, later := offset(0, 1080), offset(0, 1082)
	remembered.CommitMs, later.CommitMs = 900, 200
	r := recentCommits{byGroup: map[string]map[TopicPartition]recentCommit{}}
	r.note("g", &op{set: []Offset{remembered}}, Writers{100_000}, "a")

	stored := map[TopicPartition]Offset{later.TopicPartition: later}
	if lost := r.lost("g", stored, Writers{200_000}, "b"); len(lost) > 0 {
		t.Errorf("%v are restored", lost)
	}
}
