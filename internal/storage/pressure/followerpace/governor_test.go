package followerpace

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

const (
	mib            = 1 << 20
	ticksPerSecond = 5
	tick           = time.Second / ticksPerSecond
)

// scenario describes a primary with one healthy follower and one that needs a copy. Sizes are in MiB, and speeds in MiB
// a second.
type scenario struct {
	data, demand      int64
	link, load, apply int64
	overshoot         int64         // how many times the allowed rate the brokers write in addition
	crashEvery        time.Duration // of the follower
	starves           bool          // the snapshot shares the link's speed with the writes, which count fourfold
	redis6            bool
}

type outcome struct {
	drops           int
	caughtUp        bool // at the end
	slowed, longest time.Duration
}

// model plays Redis's part.
type model struct {
	scenario
	feed             redisconn.Feed
	toSend, toLoad   int64
	applied, silence int64
}

func (m *model) beginCopy() {
	m.toSend = m.data * mib
	m.toLoad = m.data * mib
	m.applied = m.feed.Offset
	m.silence = 0
}

func (m *model) step(rate float64) {
	written := m.demand * mib / ticksPerSecond
	if rate > 0 {
		written = min(written, int64(rate)*(1+m.overshoot)/ticksPerSecond)
	}
	m.feed.Offset += written
	m.feed.Sent += written

	r := redisconn.Replica{Address: "c", Online: m.toSend <= 0, LagBytes: m.feed.Offset}
	switch {
	case m.toSend > 0:
		sent := m.link * mib / ticksPerSecond
		if m.starves {
			sent = max(0, sent-4*written)
		}
		m.toSend -= sent
		m.feed.Sent += sent
	case m.load == 0:
		m.silence++
		r.LagSeconds = int(m.silence / ticksPerSecond)
	case m.toLoad > 0:
		m.toLoad -= m.load * mib / ticksPerSecond
	default:
		m.applied = min(m.feed.Offset, m.applied+m.apply*mib/ticksPerSecond)
		r.LagBytes = m.feed.Offset - m.applied
	}

	m.feed.Replicas = []redisconn.Replica{{Address: "b", Online: true}, r}
	m.feed.Sending = !r.Online
	m.feed.Buffered = m.feed.Offset - m.applied
	if m.redis6 {
		m.feed.Sent = 0
	}
}

func (s scenario) start() *model {
	feed := redisconn.Feed{ID: "a", Offset: 1 << 40, Used: s.data * mib, Limit: max(256, s.data/4) * mib}
	m := &model{scenario: s, feed: feed}
	m.beginCopy()
	return m
}

// run plays half an hour.
func (s scenario) run() (o outcome) {
	m := s.start()
	var g Governor
	var d Decision
	var episode time.Duration

	for at := tick; at < 30*time.Minute; at += tick {
		m.step(d.Rate)
		d = g.Observe(m.feed, time.Unix(0, 0).Add(at))
		o.caughtUp = m.feed.Buffered <= caughtUpBytes

		if d.Rate == 0 {
			episode = 0
		} else {
			episode += tick
			o.slowed += tick
			o.longest = max(o.longest, episode)
		}

		if m.feed.Buffered > m.feed.Limit {
			o.drops++
			m.beginCopy()
		}
		if s.crashEvery > 0 && at%s.crashEvery == 0 {
			m.beginCopy()
		}
	}
	return o
}

func TestAHealthyFollowerCatchesUpAtItsFirstAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		scenario
		longest time.Duration
	}{
		"light load":       {scenario{data: 1000, demand: 2, link: 100, load: 200, apply: 100}, 0},
		"full load":        {scenario{data: 1000, demand: 99, link: 100, load: 200, apply: 100}, 20 * time.Second},
		"a modest link":    {scenario{data: 1000, demand: 19, link: 20, load: 100, apply: 20}, 90 * time.Second},
		"a busy primary":   {scenario{data: 500, demand: 10, link: 30, load: 100, apply: 30, starves: true}, time.Minute},
		"much data":        {scenario{data: 30000, demand: 99, link: 100, load: 200, apply: 100}, 10 * time.Minute},
		"a small backlog":  {scenario{data: 20, demand: 100, link: 100, load: 200, apply: 100}, 2 * time.Second},
		"Redis 6":          {scenario{data: 1000, demand: 40, link: 50, load: 200, apply: 50, redis6: true}, time.Minute},
		"wrong estimates":  {scenario{data: 1000, demand: 99, link: 100, load: 200, apply: 100, overshoot: 2}, time.Minute},
		"repeated crashes": {scenario{data: 500, demand: 99, link: 100, load: 200, apply: 100, crashEvery: time.Minute}, 15 * time.Second},
	} {
		if o := c.run(); o.drops > 0 || !o.caughtUp || o.longest > c.longest {
			t.Errorf("%s: %+v, want writes slowed down for at most %v", name, o, c.longest)
		}
	}
}

func TestASickFollowerSlowsWritesBrieflyAndRarely(t *testing.T) {
	const attempts = 4 // with rests of 1, 4, 16 and 64 minutes
	for name, c := range map[string]struct {
		scenario
		longest time.Duration
	}{
		"hangs while receiving": {scenario{data: 1000, demand: 100}, 15 * time.Second},
		"hangs while loading":   {scenario{data: 1000, demand: 100, link: 200}, 21 * time.Second},
		"hangs while draining":  {scenario{data: 1000, demand: 100, link: 200, load: 200}, 25 * time.Second},
		"a slow link":           {scenario{data: 1000, demand: 100, link: 5, load: 200, apply: 5}, 15 * time.Second},
		"slower than the load":  {scenario{data: 1000, demand: 100, link: 40, load: 200, apply: 40}, 45 * time.Second},
		"dies while loading":    {scenario{data: 1000, demand: 100, link: 200, load: 100, crashEvery: 8 * time.Second}, 8 * time.Second},
		"hangs on Redis 6":      {scenario{data: 1000, demand: 100, redis6: true}, 136 * time.Second},
	} {
		if o := c.run(); o.longest > c.longest || o.slowed > attempts*c.longest || o.slowed == o.longest {
			t.Errorf("%s: %+v, want 2 to %d times %v at most", name, o, attempts, c.longest)
		}
	}
}

func TestTheLossOfThePrimaryIsNoFailureOfTheFollower(t *testing.T) {
	m := scenario{data: 1000, demand: 500, link: 100}.start()
	m.step(0)
	var g Governor

	for i, feed := range []redisconn.Feed{m.feed, m.feed, {}, m.feed} {
		d := g.Observe(feed, time.Unix(int64(i), 0))
		if slowed := d.Rate > 0; slowed != (feed.ID != "") {
			t.Errorf("reading %d: %+v", i, d)
		}
	}
}
