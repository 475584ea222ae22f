package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type shareFetch = kmsg.ShareFetchRequest

const fiveRecords = "a#1 b#1 c#1 d#1 e#1"

func shareFetchRows() []row {
	return slices.Concat(shareSessionRows(), shareAcquireRows(), shareAcknowledgeRows(), shareLogRows())
}

// holding has a member acquire all five records, and then does something.
func holding(then func(m *sharer) string, settings ...change) func(*conn) string {
	return func(c *conn) string {
		m := c.newSharer(settings...)
		if got := m.take(); got != fiveRecords {
			return "first " + got
		}
		return then(m)
	}
}

func atMost(records int32) func(*shareFetch) {
	return func(r *shareFetch) { r.MaxRecords, r.BatchSize, r.ShareAcquireMode = records, records, 1 }
}

func withAcks(acks ...ack) func(*shareFetch) {
	return func(r *shareFetch) { r.Topics[0].Partitions[0].AcknowledgementBatches = acks }
}

func shareSessionRows() []row {
	first := func(change func(*shareFetch)) func(*conn) string {
		return func(c *conn) string { return c.newSharer().fetch(change) }
	}
	next := func(change func(*shareFetch)) func(*conn) string {
		return holding(func(m *sharer) string { return m.fetch(change) })
	}
	return []row{
		{name: "null group", do: first(func(r *shareFetch) { r.GroupID = nil }), want: "INVALID_REQUEST"},
		{name: "empty member", do: first(func(r *shareFetch) { r.MemberID = new("") }), want: "INVALID_REQUEST"},
		{name: "no session", do: first(func(r *shareFetch) { r.ShareSessionEpoch = 1 }), want: "SHARE_SESSION_NOT_FOUND"},
		{name: "closes no session", do: first(func(r *shareFetch) { r.ShareSessionEpoch = -1 }), want: "SHARE_SESSION_NOT_FOUND"},
		{name: "opens with acknowledgements", do: first(withAcks(acked(0, 0, accept))), want: "INVALID_REQUEST"},
		{name: "opens without partitions", do: first(func(r *shareFetch) { r.Topics = nil }), want: noRecords},
		{name: "unknown partition", do: first(func(r *shareFetch) { r.Topics[0].Partitions[0].Partition = 1 }), want: "partition UNKNOWN_TOPIC_OR_PARTITION"},
		{name: "wrong epoch", do: next(func(r *shareFetch) { r.ShareSessionEpoch++ }), want: "INVALID_SHARE_SESSION_EPOCH"},
		{name: "renewal that also fetches", do: next(func(r *shareFetch) { r.IsRenewAck = true }), want: "INVALID_REQUEST"},
		{name: "ShareAcknowledge opens", do: func(c *conn) string { return c.newSharer().acknowledge(acked(0, 0, accept)) }, want: "INVALID_SHARE_SESSION_EPOCH"},
		{name: "the session keeps its partitions", do: holding(func(m *sharer) string {
			m.must(m.topic, values("f"))
			return m.take(func(r *shareFetch) { r.Topics = nil })
		}), want: "f#1"},
		{name: "a forgotten partition", do: holding(func(m *sharer) string {
			m.must(m.topic, values("f"))
			return m.fetch(func(r *shareFetch) {
				r.Topics, r.ForgottenTopicsData = nil, []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: m.topic.id, Partitions: []int32{0}}}
			})
		}), want: noRecords},
		{name: "closing acknowledges and releases", do: holding(func(m *sharer) string {
			m.session = -1
			return m.acknowledge(acked(0, 2, accept)) + " " + m.colleague().take()
		}), want: "OK d#2 e#2"},
		{name: "a lost connection releases", do: holding(func(m *sharer) string {
			other := m.colleague()
			m.nc.Close()
			return other.take()
		}), want: "a#2 b#2 c#2 d#2 e#2"},
		{name: "the lock duration", do: holding(func(m *sharer) string {
			return fmt.Sprint(ask[*kmsg.ShareFetchResponse](m.conn, m.fetchRequest()).AcquisitionLockTimeoutMillis,
				ask[*kmsg.ShareAcknowledgeResponse](m.conn, m.acknowledgeRequest(acked(0, 4, renew))).AcquisitionLockTimeoutMillis)
		}, set("share.record.lock.duration.ms", "45000")), want: "45000 45000"},
	}
}

func shareAcquireRows() []row {
	return []row{
		{name: "locked records", do: holding(func(m *sharer) string { return m.colleague().fetch() }), want: noRecords},
		{name: "strict record limit", do: func(c *conn) string {
			m := c.newSharer()
			return m.take(atMost(2)) + ", " + m.colleague().take(atMost(2))
		}, want: "a#1 b#1, c#1 d#1"},
		{name: "a producer's batch stays whole", do: func(c *conn) string {
			t := c.newTopic()
			c.must(t, values("a", "b", "c").from(c.newProducer(), 0, 0))
			c.must(t, values("d"))
			return c.sharerOf(c.newShareGroup(), t).join().take(func(r *shareFetch) { r.MaxRecords, r.BatchSize = 2, 2 })
		}, want: "a#1 b#1 c#1", rebuilt: "a#1 b#1"},
		{name: "a fetch waits for a record", do: holding(func(m *sharer) string {
			req := m.fetchRequest()
			req.MaxWaitMillis = 10_000
			id := m.send(req)
			m.another().must(m.topic, values("f"))
			resp, err := m.receive(req, id)
			if err != nil {
				return outcome(err)
			}
			return m.describeShareFetch(resp.(*kmsg.ShareFetchResponse))
		}), want: "f#1"},
		{name: "the lock limit", do: func(c *conn) string {
			t := c.newTopic()
			c.must(t, values(slices.Repeat([]string{"v"}, 100)...))
			c.must(t, values("w"))
			m := c.sharerOf(c.newShareGroup(set("share.partition.max.record.locks", "100")), t).join()
			return fmt.Sprintf("%d, %s, %s, %s", strings.Count(m.take(atMost(100)), "v#1"), m.fetch(), m.acknowledge(acked(0, 99, accept)), m.take())
		}, want: "100, no records, OK, w#1"},
		{name: "the delivery limit", do: holding(func(m *sharer) string {
			m.acknowledge(acked(0, 0, release), acked(1, 4, accept))
			second := m.take()
			m.acknowledge(acked(0, 0, release))
			return second + ", " + m.fetch() + ", " + m.shareOffsets(m.group)
		}, set("share.delivery.count.limit", "2")), want: "a#2, no records, OK, OK lag 0"},
		{name: "the last delivery is of one record", do: holding(func(m *sharer) string {
			m.acknowledge(acked(0, 4, release))
			second := m.take()
			m.acknowledge(acked(0, 4, release))
			return second + ", " + m.take()
		}, set("share.delivery.count.limit", "3")), want: "a#2 b#2 c#2 d#2 e#2, a#3"},
		{name: "dead letters", do: deadLetters, want: "b: topic partition=0 offset=1 group delivery.count=1 message=Offset rejected by client."},
	}
}

func deadLetters(c *conn) string {
	queue := topic{name: "dlq." + newName()}
	c.create(queue.name, 1, "errors.deadletterqueue.group.enable=true")
	queue.id = c.awaitTopic(queue.name, 1)
	m := c.newSharer(set("errors.deadletterqueue.topic.name", queue.name), set("errors.deadletterqueue.copy.record.enable", "true"))
	m.take()
	m.acknowledge(acked(1, 1, reject))
	c.eventually("the dead letter is written", func() bool { return c.end(queue) == 1 })
	letter := c.batches(queue, 0)[0].records[0]
	got := string(letter.Value) + ":"
	for _, h := range letter.Headers {
		got += fmt.Sprintf(" %s=%s", strings.TrimPrefix(h.Key, "__dlq.errors."), h.Value)
	}
	return strings.NewReplacer("="+m.group, "", "="+m.topic.name, "").Replace(got)
}

func shareAcknowledgeRows() []row {
	acking := func(acks ...ack) func(*conn) string {
		return holding(func(m *sharer) string { return m.acknowledge(acks...) + ", " + m.shareOffsets(m.group) })
	}
	refused := func(acks ...ack) func(*conn) string {
		return holding(func(m *sharer) string {
			return m.acknowledge(acks...) + ", " + m.acknowledge(acked(0, 4, release)) + " " + m.take()
		})
	}
	const unchanged = ", OK a#2 b#2 c#2 d#2 e#2"
	return []row{
		{name: "accept", do: acking(acked(0, 4, accept)), want: "OK, OK, OK lag 0"},
		{name: "reject", do: acking(acked(0, 1, reject)), want: "OK, OK, OK lag 3"},
		{name: "gap", do: acking(acked(0, 0, gap)), want: "OK, OK, OK lag 4"},
		{name: "a type for each offset", do: holding(func(m *sharer) string {
			return m.acknowledge(acked(0, 4, accept, release, reject, release, renew)) + " " + m.take()
		}), want: "OK b#2 d#2"},
		{name: "unknown type", do: refused(acked(0, 0, 5)), want: "INVALID_REQUEST" + unchanged},
		{name: "no type", do: refused(acked(0, 0)), want: "INVALID_REQUEST" + unchanged},
		{name: "too few types", do: refused(acked(0, 2, accept, accept)), want: "INVALID_REQUEST" + unchanged},
		{name: "reversed range", do: refused(acked(2, 1, accept)), want: "INVALID_REQUEST" + unchanged},
		{name: "ranges out of order", do: refused(acked(3, 4, accept), acked(0, 1, accept)), want: "INVALID_REQUEST" + unchanged},
		{name: "beyond the acquired records", do: refused(acked(0, 9, accept)), want: "INVALID_REQUEST" + unchanged},
		{name: "twice", do: holding(func(m *sharer) string {
			return m.acknowledge(acked(2, 2, accept)) + " " + m.acknowledge(acked(2, 2, accept))
		}), want: "OK INVALID_RECORD_STATE"},
		{name: "below the start offset", do: holding(func(m *sharer) string {
			return m.acknowledge(acked(0, 0, accept)) + " " + m.acknowledge(acked(0, 0, accept))
		}), want: "OK OK"},
		{name: "all or none", do: holding(func(m *sharer) string {
			m.acknowledge(acked(3, 3, release))
			return m.acknowledge(acked(0, 0, accept), acked(3, 3, accept)) + ", " + m.shareOffsets(m.group)
		}), want: "INVALID_RECORD_STATE, OK, OK lag 5"},
		{name: "another member's records", do: holding(func(m *sharer) string {
			other := m.colleague()
			other.fetch()
			return other.acknowledge(acked(0, 0, accept))
		}), want: "INVALID_RECORD_STATE"},
		{name: "in a fetch", do: holding(func(m *sharer) string {
			return m.fetch(withAcks(acked(0, 4, accept))) + ", " + m.shareOffsets(m.group)
		}), want: "no records, OK, OK lag 0"},
		{name: "an error in a fetch", do: holding(func(m *sharer) string { return m.fetch(withAcks(acked(0, 0, 9))) }), want: "acknowledgement INVALID_REQUEST"},
		{name: "renewal without its flag", do: holding(func(m *sharer) string { return m.fetch(withAcks(acked(0, 0, renew))) }), want: "acknowledgement INVALID_REQUEST"},
		{name: "renewal turned off", do: holding(func(m *sharer) string { return m.acknowledge(acked(0, 0, renew)) },
			set("share.renew.acknowledge.enable", "false")), want: "INVALID_RECORD_STATE"},
	}
}

// shareLogRows cover where a group begins, and what it skips.
func shareLogRows() []row {
	latest := set("share.auto.offset.reset", "latest")
	return []row{
		{name: "latest", do: func(c *conn) string { return c.newSharer(latest).firstBesideAProducer() }, want: "late#1"},
		{name: "latest in an added partition", do: func(c *conn) string {
			m := c.newSharer(latest)
			m.firstBesideAProducer()
			c.codeOf(createPartitions(3, m.topic.name, 2, nil), 3)
			c.awaitTopic(m.topic.name, 2)
			m.partition = 1
			m.produce("early")
			return m.join().firstBesideAProducer()
		}, want: "early#1"},
		{name: "by duration", do: func(c *conn) string {
			t := c.newTopic()
			c.must(t, stamped(now()-7_200_000))
			c.must(t, values("new"))
			return c.sharerOf(c.newShareGroup(set("share.auto.offset.reset", "by_duration:PT1H")), t).join().take()
		}, want: "new#1"},
		{name: "deleted records", do: holding(func(m *sharer) string {
			m.acknowledge(acked(0, 4, release))
			m.must(m.topic, values("f"))
			m.deleted(m.topic, 5)
			return m.take()
		}), want: "f#1"},
		{name: "read_committed", do: afterTransactions("read_committed"), want: "v#1 gap#1 gap#1 plain#1", korvet: differs("v#1 plain#1", "Acquired ranges")},
		{name: "read_uncommitted", do: afterTransactions("read_uncommitted"), want: "v#1 gap#1 v#1 gap#1 plain#1", korvet: differs("v#1 v#1 plain#1", "Acquired ranges")},
	}
}

func (m *sharer) produce(value string) {
	req := produceTo(9, m.topic, -1, values(value).bytes())
	req.Topics[0].Partitions[0].Partition = m.partition
	m.produced(req)
}

// firstBesideAProducer returns the first record that the member acquires while new ones keep coming.
func (m *sharer) firstBesideAProducer() (got string) {
	m.eventually("records are acquired", func() bool {
		if got = m.fetch(); got == noRecords {
			m.produce("late")
		}
		return got != noRecords
	})
	return strings.Fields(got)[0]
}

// afterTransactions reads a committed, an aborted and a plain record.
func afterTransactions(isolation string) func(*conn) string {
	return func(c *conn) string {
		s := newTxnScript(c)
		s.play("init4 add3 produce9 commit3 add3 produce9 abort3")
		c.eventually("the markers are written", func() bool { return c.end(s.topic) == 4 })
		c.must(s.topic, values("plain"))
		m := c.sharerOf(c.newShareGroup(set("share.isolation.level", isolation)), s.topic).join()
		got := m.take()
		for !strings.Contains(got, "plain") && strings.Contains(got, "#") {
			got += " " + m.take()
		}
		return got
	}
}
