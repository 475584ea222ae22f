package conformance

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// epochAbove waits until Metadata names a later epoch for partition 0. No request reaches the partition meanwhile.
func (c *conn) epochAbove(t topic, earlier int32) (epoch int32) {
	c.t.Helper()
	c.eventually("Metadata names a later leader epoch", func() bool {
		epoch = c.metadata(12, t.name).Topics[0].Partitions[0].LeaderEpoch
		return epoch > earlier
	})
	return epoch
}

// expectEpoch checks that a search by time and the next record are in an epoch.
func (c *conn) expectEpoch(t topic, epoch int32) {
	c.t.Helper()
	req := listOffsets(7, t, 0)
	req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
	listed := ask[*kmsg.ListOffsetsResponse](c, req).Topics[0].Partitions[0]
	if listed.ErrorCode != 0 {
		c.t.Fatalf("ListOffsets in epoch %d: %s", epoch, code(listed.ErrorCode))
	}

	offset := c.must(t, values("v"))
	if got := c.batches(t, offset)[0].PartitionLeaderEpoch; got != epoch {
		c.t.Fatalf("the next record has epoch %d, but Metadata named %d", got, epoch)
	}
}

func TestMetadataNamesTheNextEpochAfterEveryKindOfRestart(t *testing.T) {
	b := harness.Start(t, harness.Options{Own: true, Redis: redistest.Start(t)})
	to := &target{addr: b.Addr, korvet: true, own: b}
	c := dial(t, to)
	subject := c.newTopic()
	b.Redis.Do("SAVE")
	c.expectEpoch(subject, 0)
	failPower := func() {
		b.Kill9()
		b.Redis.Kill()
		b.Redis.Restart()
	}

	var epoch int32
	for _, step := range []struct {
		name string
		stop func()
		end  int64 // of the previous epoch
	}{
		{"loss of epoch 0", failPower, 0},
		{"clean stop", b.Stop, 1},
		{"crash", b.Kill9, 2},
		{"loss of three epochs", failPower, 0},
	} {
		t.Log(step.name)
		step.stop()
		b.Restart()
		c = dial(t, to)

		previous := epoch
		epoch = c.epochAbove(subject, previous)
		resp := ask[*kmsg.OffsetForLeaderEpochResponse](c, offsetForLeaderEpoch(4, subject.name, previous, epoch))
		if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 || p.EndOffset != step.end {
			t.Fatalf("the previous epoch ends at %d, %s; want %d", p.EndOffset, code(p.ErrorCode), step.end)
		}
		c.expectEpoch(subject, epoch)
	}
}

func TestAnotherBrokerNamesTheEpochOfARestartedLeader(t *testing.T) {
	first := startOwn(t, "--korvet.broker.id=1")
	second := startAnother(t, first, "--korvet.broker.id=2")
	c := dial(t, first)
	var subject topic
	ledBySecond := func() bool { return c.metadata(12, subject.name).Topics[0].Partitions[0].Leader == 2 }
	c.eventually("the second broker leads a topic", func() bool {
		subject = c.newTopic()
		return ledBySecond()
	})
	dial(t, second).must(subject, values("v"))

	second.own.Stop()
	c.eventually("the first broker leads it", func() bool { return !ledBySecond() })
	second.own.Restart()
	c.eventually("the second broker leads it again", ledBySecond)
	dial(t, second).expectEpoch(subject, c.epochAbove(subject, 0))
}

func TestFetchInALaterEpochMakesTheLeaderBeginIt(t *testing.T) {
	to := startOwn(t)
	c := dial(t, to)
	subject := c.newTopic()
	c.must(subject, values("v"))

	// A broker that took the leader for dead has assigned an epoch to another one.
	key := "korvet:storage:leader:{korvet:storage:local:" + subject.name + ":0}"
	topicID := to.own.Redis.Text("HGET", key, "topic")
	to.own.Redis.Do("HSET", key, "assigned", "5 another "+topicID)
	o := fetchAt(0)
	c.fetched(subject, o) // later fetches are served from memory
	o.currentEpoch = c.epochAbove(subject, 5)

	c.fetched(subject, o)
	if got := c.fetched(subject, o); !strings.HasPrefix(got, "OK") {
		t.Errorf("the second fetch in the named epoch: %s", got)
	}
}
