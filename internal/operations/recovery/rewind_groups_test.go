package recovery

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

const commitsKey = "korvet:broker:commit:g"

func survivingTopic() map[uuid.UUID]*Topic {
	return map[uuid.UUID]*Topic{earlier: {Name: "t", ID: earlier, Logs: []Log{{End: 2000}, {End: 2000}}}}
}

func TestARestoreReplacesOnlyEarlierCommits(t *testing.T) {
	// The claims began at 100 ms and 200 ms. The second committed the backup's offsets at 900 ms, by a fast clock.
	saved := recoveryfile.Group{Name: "g", Writers: groupcoord.Writers{200_000, 100_000}, Offsets: []recoveryfile.Offset{
		{TopicID: earlier, Partition: 0, Offset: 1080, CommitMs: 900},
		{TopicID: earlier, Partition: 1, Offset: 50, CommitMs: 900},
	}}

	w := newFixture(t)
	for name, c := range map[string]struct {
		writers      string
		offset, time int64 // of partition 0 in Redis
		want         int64
		notes        int
	}{
		"an earlier claim":                   {"100000", 7, 150, 1080, 0},
		"before a reset":                     {"200000 100000", 1500, 899, 1080, 0},
		"later by the same claim":            {"200000 100000", 1082, 901, 1082, 0},
		"later in the same millisecond":      {"200000 100000", 1082, 900, 1082, 0},
		"a later reset":                      {"200000 100000", 3, 901, 3, 0},
		"after the rewind, by a slow clock":  {"300000 100000", 1082, 300, 1082, 1},
		"a reset after the rewind, likewise": {"400000 300000 100000", 3, 310, 3, 1},
	} {
		for _, skew := range []time.Duration{-time.Hour, time.Hour} { // of the process that wrote the backup
			w.redis.Do("FLUSHALL")
			w.redis.Do("HSET", commitsKey, ":writers", c.writers, "t:1", "5 -1 150 0 "+earlier.String(),
				"t:0", fmt.Sprintf("%d -1 %d 0 %s", c.offset, c.time, earlier))
			a := &attempt{
				CatchUp: &CatchUp{Target: w.target, Log: slog.New(slog.DiscardHandler)},
				saved:   &recoveryfile.State{OffsetsTime: time.UnixMilli(900).Add(skew)},
			}

			if err := a.restoreGroup(t.Context(), a.groups(), &saved, survivingTopic()); err != nil {
				t.Fatal(err)
			}

			committed, _, err := a.groups().Committed(t.Context(), "g")
			var got []int64
			for _, o := range recoveryfile.GroupOf("g", committed).Offsets {
				got = append(got, o.Offset)
			}
			if want := []int64{c.want, 50}; !slices.Equal(got, want) || len(a.notes) != c.notes {
				t.Errorf("%s, skew %v: offsets %v, notes %v, %v; want %v", name, skew, got, a.notes, err, want)
			}
		}
	}
}

func TestARestoreKeepsShareStateThatWasStoredAfterItsPlan(t *testing.T) {
	w, ctx := newFixture(t), t.Context()
	state := delivery.New(5).Encode(delivery.NoLeaderEpoch)
	saved := []recoveryfile.Share{{TopicID: earlier, State: state}, {TopicID: earlier, Partition: 1, State: state}}
	refs := []partition.Ref{{Topic: "t", ID: earlier}, {Topic: "t", ID: earlier, Partition: 1}}
	shares := w.target.shares()

	g, err := planShareGroup(ctx, w.target, "g", saved, survivingTopic())
	if err == nil {
		err = shares.Replace(ctx, "g", refs[0], delivery.New(9))
	}
	if err == nil {
		err = g.restoreShares(ctx, w.target.groups(), shares)
	}
	if err != nil {
		t.Fatal(err)
	}

	if got := shares.Read(ctx, "g", refs); got[0].Start() != 9 || got[1].Start() != 5 {
		t.Errorf("the start offsets are %d and %d, want 9 and 5", got[0].Start(), got[1].Start())
	}
}
