package conformance

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func expectShare(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %s, want %s", what, got, want)
	}
}

func TestShareGroupsHaveLimits(t *testing.T) {
	t.Parallel()
	c := dial(t, startOwn(t, "--korvet.broker.group-share-max-size=2", "--korvet.broker.group-share-max-share-sessions=1"))
	first := c.newSharer()
	second := first.colleague()
	expectShare(t, "a third member", c.codeOf(c.sharerOf(first.group, first.topic).beatRequest(), 1), "GROUP_MAX_SIZE_REACHED")
	first.take()
	expectShare(t, "a second session", second.fetch(), "SHARE_SESSION_LIMIT_REACHED")
	first.leave()
	second.session = 0
	expectShare(t, "after the first has closed", second.take(), "a#2 b#2 c#2 d#2 e#2")
}

func TestShareLocksAndMembersExpire(t *testing.T) {
	t.Parallel()
	c := dial(t, startOwn(t, "--korvet.broker.group-share-record-lock-duration-ms=1s",
		"--korvet.broker.group-share-session-timeout-ms=1s", "--korvet.broker.group-share-heartbeat-interval-ms=500ms"))
	m := c.newSharer()
	m.take()
	expectShare(t, "after the lock", m.colleague().take(), "a#2 b#2 c#2 d#2 e#2")
	c.eventually("silent members are removed", func() bool { return strings.HasPrefix(c.describedShareGroup(m.group), "OK Empty") })
}

func TestIgnoredShareSettingIsLogged(t *testing.T) {
	t.Parallel()
	c := dial(t, startOwn(t))
	c.newShareGroup(set("share.assignment.interval.ms", "5000"))
	c.eventually("a warning is logged", func() bool { return strings.Contains(c.to.own.Logs(), "share.assignment.interval.ms has no effect") })
}

func TestShareFetchesCountAgainstTheQuota(t *testing.T) {
	t.Parallel()
	admin := dial(t, startOwnWithACLs(t))
	subject := admin.newTopic()
	admin.must(subject, values(strings.Repeat("x", 100_000)))
	m := dial(t, admin.limitedUser("consumer_byte_rate", 1000)).sharerOf(admin.newShareGroup(), subject).join()
	var r *kmsg.ShareFetchResponse
	m.eventually("the record is acquired", func() bool {
		r = ask[*kmsg.ShareFetchResponse](m.conn, m.fetchRequest())
		return m.describeShareFetch(r) != noRecords
	})
	if m.send(apiVersions(0)); r.ThrottleMillis < 60_000 || !m.silent() {
		t.Errorf("100 s of quota: throttled for %d ms, or not muted", r.ThrottleMillis)
	}
}

// Redis refuses every write that needs memory, first for a running broker and then for its successor.
func TestShareGroupsAcknowledgeOnAFullRedis(t *testing.T) {
	t.Parallel()
	to := startOwn(t)
	m := dial(t, to).newSharer()
	to.own.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	expectShare(t, "fetch", m.take(), fiveRecords)
	expectShare(t, "acknowledgement", m.acknowledge(acked(0, 0, accept), acked(2, 2, reject), acked(3, 3, release)), "OK")
	to.own.Kill9()
	to.own.Restart()
	m.conn = dial(t, to)
	expectShare(t, "after a kill", m.reopen(), "b#1 d#2 e#1")
	expectShare(t, "acknowledgement", m.acknowledge(acked(1, 1, accept), acked(3, 4, accept)), "OK")
}

// reopen opens sessions until one acquires records.
func (m *sharer) reopen() (got string) {
	m.eventually("records are acquired", func() bool { m.session = 0; got = m.fetch(); return strings.Contains(got, "#") })
	return got
}

// An acknowledgement is confirmed only once Redis has it, and the group continues when Redis is back.
func TestShareGroupsOutlastARedisOutage(t *testing.T) {
	t.Parallel()
	to := startOwn(t)
	m := dial(t, to).newSharer()
	m.take()
	expectShare(t, "before", m.acknowledge(acked(0, 1, accept)), "OK")
	to.own.Redis.Kill()
	expectShare(t, "without Redis", m.acknowledge(acked(2, 2, release)), "NOT_LEADER_OR_FOLLOWER")
	to.own.Redis.Restart()
	if got := m.reopen(); !strings.HasPrefix(got, "c#") {
		t.Errorf("afterwards: %s", got)
	}
}

func TestDeadLettersThatCannotBeWrittenDoNotStopTheirPartition(t *testing.T) {
	t.Parallel()
	c := dial(t, startOwn(t))
	m := c.newSharer(set("errors.deadletterqueue.topic.name", "dlq.missing"))
	m.take()
	m.acknowledge(acked(0, 4, reject))
	c.eventually("the records are dropped with an error", func() bool {
		return c.shareOffsets(m.group) == "OK, OK lag 0" && strings.Contains(c.to.own.Logs(), "dlq.missing does not exist")
	})
}
