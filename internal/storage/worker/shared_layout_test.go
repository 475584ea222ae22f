package worker_test

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
)

func TestSharedTopicIsSealedWholeTogetherWithHalfDueTopics(t *testing.T) {
	c := tiertest.New(t)
	tenMinutes := map[string]string{"segment.ms": "600000"}
	due, half, young := c.Shared("due", 2, tenMinutes), c.Shared("half", 1, tenMinutes),
		c.Shared("young", 1, tenMinutes)
	c.AddObject(10, 6*time.Minute, half[0])
	c.AddObject(10, time.Minute, due[1], young[0])
	c.Tick()
	half[0].ExpectOffsets(0, 0, 0)

	c.AddObject(10, 11*time.Minute, due[0])
	c.Tick()
	c.Tick()
	c.Reconciled(due[0], due[1], half[0])
	backlogs := map[string]redisstream.Backlog{}
	c.Storage.Backlogs(func(ref partition.Ref, b redisstream.Backlog) { backlogs[ref.Topic] = b })
	if b := backlogs["half"]; b != (redisstream.Backlog{LastReconciled: 9}) {
		t.Errorf("a reconciled topic has the backlog %+v", b)
	}
	if b := backlogs["young"]; b.LastReconciled != -1 || b.Offsets != 10 || b.L0Bytes == 0 ||
		b.L0Bytes != young[0].Status().Referenced || b.Age < time.Minute {
		t.Errorf("an unreconciled topic has the backlog %+v", b)
	}
}

func TestRollOfOneSharedPartitionSealsTheOthers(t *testing.T) {
	c := tiertest.New(t)
	parts := c.Shared("t", 2, nil)
	c.AddObject(10, time.Minute, parts...)
	c.AddObject(10, 0, parts...)
	if _, _, err := c.LocalStore.Roll(t.Context(), parts[0].Keys,
		redisstream.Claim{TopicID: parts[0].Status().TopicID, Fence: 1}, 0); err != nil {
		t.Fatal(err)
	}
	c.Tick()
	c.Reconciled(parts...)
}

func TestInlineBatchesAreReconciledAndDroppedWhenTheyFillTheirShare(t *testing.T) {
	c := tiertest.New(t)
	parts := c.Shared("t", 3, nil)
	inline, mixed, light := parts[0], parts[1], parts[2]
	c.AddObject(10, 0, mixed, light)
	for range 5 {
		tiertest.AddInline(inline, 4000)
		tiertest.AddInline(mixed, 4000)
	}
	c.AddObject(10, 0, mixed)
	c.Tick()
	used, shard := inline.MemoryUsed()+mixed.MemoryUsed(), c.LocalStore.Shards()[0]
	c.Storage.CheckInline(t.Context(), 8*used, pressure.Usage{Shard: shard, Used: used})
	if n := len(inline.Status().Segments); n > 0 {
		t.Errorf("%d segments were sealed at an eighth of the share", n)
	}
	c.Storage.Advance(time.Second * 30)
	c.Storage.CheckInline(t.Context(), 2*used, pressure.Usage{Shard: shard, Used: 2 * used})
	if err := c.Storage.WaitForCopies(); err != nil {
		t.Fatal(err)
	}
	light.ExpectOffsets(0, 0, 0)
	c.Tick()
	c.Reconciled(inline, mixed)
	inline.ExpectOffsets(0, inline.Next, inline.Next)
	mixed.ExpectOffsets(0, mixed.Next, mixed.Next)
}
