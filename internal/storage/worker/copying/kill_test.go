package copying_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// expectNoLoss checks that every offset below end is in Redis or in the table, and at most once in the table.
func expectNoLoss(c *tiertest.Rig, p *workertest.Part, end int64) {
	c.Helper()
	seen := make([]int, end)
	if _, ok := c.Tables.Find(p.Topic.ID); ok && c.Exists(p) {
		last := int64(-1)
		for _, r := range c.Rows(p) {
			if r.Offset <= last {
				c.Fatalf("offset %d of the table follows %d", r.Offset, last)
			}
			last = r.Offset
			seen[r.Offset]++
		}
	}
	v := p.Status()
	for _, stream := range v.Streams(p.Keys) {
		sink := offsets{}
		if _, err := p.LocalStore.Range(p.Context(), stream, redisstream.ID{}, true, 100_000, &sink); err != nil {
			c.Fatal(err)
		}
		for _, o := range sink {
			seen[o]++
		}
	}
	for o, n := range seen {
		if n == 0 {
			c.Fatalf("offset %d is lost", o)
		}
	}
	if v.TieredEnd > 0 {
		if _, state := c.Files(p); state.Ends[p.Number] < v.TieredEnd {
			c.Fatalf("the tiered end is %d, the table ends at %d", v.TieredEnd, state.Ends[p.Number])
		}
	}
}

type offsets []int64

func (o *offsets) PutEntry(e *redisstream.Entry) bool {
	*o = append(*o, e.Record.Offset)
	return true
}

func TestWorkerThatDiesBetweenAnyTwoOperationsCopiesAllOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	tiertest.OnEachStore(t, func(t *testing.T, c *tiertest.Rig) {
		c.Set.TargetFileBytes, c.Set.RowGroupBytes, c.Set.Threads = 4000, 2000, 1
		number := 0
		try := func(commands, operations int, how storetest.How) (died bool) {
			number++
			p := c.Tiered(fmt.Sprintf("t%d", number), map[string]string{"local.retention.ms": "60000"})
			c.Topics.List = c.Topics.List[len(c.Topics.List)-1:]
			for range 3 {
				p.AddSealed(40, time.Hour, 50)
			}
			p.Add(3, 0, 50)
			died = c.NewCrashingWorker(commands, operations, how).RunTicks(c, 2)
			expectNoLoss(c, p, p.Next)
			c.Storage = c.Worker("1/next")
			c.Storage.Gone = func(string) bool { return true }
			c.Storage.Copier = c.Copier(c.LocalStore)
			for range 3 {
				c.Tick()
			}
			c.Holds(p, 0, 120)
			p.ExpectOffsets(0, 120, 120)
			p.Expect(0, 120)
			return died
		}
		tiertest.AtEachCrash(t, tiertest.CrashPoints{Every: 1, Least: 10}, tiertest.CrashPoints{Every: 1, Least: 10},
			try)
	})
}

func TestOwnerThatDiesWhileOthersHelpCopiesAllOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	r := newCrewRig(tiertest.New(t), "a", "b")
	number := 0
	try := func(commands, operations int, how storetest.How) (died bool) {
		number++
		p := r.topic(fmt.Sprint("t", number), 1, 90)[0]
		r.Topics.List = r.Topics.List[len(r.Topics.List)-1:]

		dying := r.NewCrashingWorker(commands, operations, how)
		d := dying.Storage.Copier.Dependencies
		d.Sharing = r.crew.Sharing(dying.Store)
		dying.Storage.Copier = copying.New(d)
		before := r.crew.Tasks("copied")
		died = dying.RunTicks(r.Rig, 1)
		if !died && r.crew.Tasks("copied") != before+2 {
			t.Errorf("try %d: the helpers did not copy a task each", number)
		}
		expectNoLoss(r.Rig, p, 90)

		r.Storage = r.Worker("1/next")
		r.Storage.Gone = func(string) bool { return true }
		r.Storage.Copier = r.Copier(r.LocalStore)
		r.Tick()
		r.Holds(p, 0, 90)
		return died
	}
	tiertest.AtEachCrash(t, tiertest.CrashPoints{Every: 6, Least: 10}, tiertest.CrashPoints{Every: 1, Least: 5}, try)
}
