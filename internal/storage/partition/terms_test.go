package partition_test

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Only the broker that failed a batch knows of the failure. If it forgot, the producer's next batch would be accepted
// as its first.
func TestSequencesThatFailedStayRefusedAfterATakeover(t *testing.T) {
	s := redistest.Start(t)
	f := newFixture(t, s, "1/a", func(s *partition.Settings) { s.ProduceTimeout = 500 * time.Millisecond })
	ref := newRef("t")
	f.appendOnce(ref, 8, 0, "warm")
	s.Kill()
	if o := f.produce(ref, makeBatch(t, 7, 0, 0, 1000, "first"), all); o.err == nil {
		t.Fatalf("acknowledged by a redis that is down: %+v", o)
	}
	s.Restart()
	f.appendOnce(ref, 9, 0, "after the takeover")
	o := f.produce(ref, makeBatch(t, 7, 0, 1, 1000, "second"), all)
	if !errors.Is(o.err, partition.ErrNotLeader) && !errors.Is(o.err, partition.ErrTimeout) {
		t.Fatalf("sequence 1 before 0: %+v", o)
	}
	var base int64
	for i, value := range []string{"first", "second"} {
		base = f.appendOnce(ref, 7, int32(i), value).BaseOffset - int64(i)
	}
	if got := f.readAll(ref, base, 1000); !same(got, dense(int(base), "first", "second")) {
		t.Errorf("the log is %v", got)
	}
}

// A connection may close for any reason, even a refusal of another partition's append. An append that was sent on it
// may still be in the log.
func TestCauseOfALostConnectionIsNotTakenForARefusal(t *testing.T) {
	s := redistest.Start(t)
	var conn lastConn
	f := hooked(t, s, &hookedStore{wrap: conn.wrap}, nil, partition.Dependencies{})
	ref := newRef("t")
	f.mustAppend(ref, "a")
	s.Pause()
	acked := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "b"), all)
	conn.get().Close(&redisio.RefusedError{Code: "READONLY", Message: "READONLY of something else"})
	s.Resume()
	if o := <-acked; o.err != nil || o.got.BaseOffset != 1 {
		t.Errorf("got %+v", o)
	}
	if got := f.readAll(ref, 0, 1000); !same(got, dense(0, "a", "b")) {
		t.Errorf("the log is %v", got)
	}
}

// endedConn closes once, between the check that it is alive and the append that is sent on it.
type endedConn struct {
	redisio.Conn
	end *atomic.Pointer[func(redisio.Conn)]
}

func (c endedConn) Send(write func(io.Writer) error, reply redisio.Reply) {
	if end := c.end.Swap(nil); end != nil {
		(*end)(c.Conn)
	}
	c.Conn.Send(write, reply)
}

// An append that found its connection closed is certainly not in the log, so its producers need not wait for a fence.
func TestAppendOnAConnectionThatJustClosedIsKnownNotToHaveLanded(t *testing.T) {
	s := redistest.Start(t)
	var end atomic.Pointer[func(redisio.Conn)]
	h := &hookedStore{wrap: func(c redisio.Conn) redisio.Conn { return endedConn{c, &end} }}
	f := hooked(t, s, h, func(s *partition.Settings) { s.ProduceTimeout = time.Minute }, partition.Dependencies{})
	ref := newRef("t")
	f.mustAppend(ref, "a")
	closed := func(c redisio.Conn) { c.Close(redisio.ErrConnClosed) }
	end.Store(&closed)
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "b"), all); o.err != nil || o.got.BaseOffset != 1 {
		t.Errorf("with another connection available: %+v", o)
	}
	killed := func(c redisio.Conn) {
		s.Kill()
		redistest.Eventually(t, "the connection's end to be noticed", func() bool { return !c.Alive() })
	}
	end.Store(&killed)
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "c"), all); !errors.Is(o.err, partition.ErrNotLeader) {
		t.Errorf("with Redis down: %+v, want not the leader", o)
	}
	if end.Load() != nil {
		t.Error("nothing was sent")
	}
}

// clock is a time source that the test advances, with recognisable tokens.
type clock struct {
	now    atomic.Int64
	tokens atomic.Int64
}

func (c *clock) dependency() *partition.Clock {
	return &partition.Clock{
		Now:   func() time.Duration { return time.Duration(c.now.Load()) },
		Token: func() string { return fmt.Sprint("token", c.tokens.Add(1)) },
	}
}

func (c *clock) pass(d time.Duration) { c.now.Add(int64(d)) }

// clocked returns a broker on the test's clock. Its leases outlast the time that the tests skip.
func clocked(t *testing.T, s *redistest.Server) (*fixture, *clock, *countingObserver) {
	c, o := &clock{}, &countingObserver{}
	f := newBroker(t, s, "1/a", longLease,
		partition.Dependencies{Observer: o, Clock: c.dependency()})
	return f, c, o
}

// Clocks drift apart, so a fence's reading of Redis's time is not used for long.
func TestTermOlderThanAMinuteIsFencedAgain(t *testing.T) {
	s := redistest.Start(t)
	f, c, o := clocked(t, s)
	ref := newRef("t")
	for i, step := range []struct {
		pass   time.Duration
		fences int
	}{{0, 1}, {59 * time.Second, 1}, {time.Second, 2}, {59 * time.Second, 2}, {time.Minute, 3}} {
		c.pass(step.pass)
		if got := f.mustAppend(ref, "a"); got != int64(i) {
			t.Errorf("batch %d is at %d", i, got)
		}
		if n := o.fencesOf("ok"); n != step.fences {
			t.Errorf("batch %d: %d fences, want %d", i, n, step.fences)
		}
	}
}

func TestStateThatALateAppendRecreatesIsDeleted(t *testing.T) {
	s := redistest.Start(t)
	f, c, _ := clocked(t, s)
	ref := newRef("t")
	keys := redisstream.NewKeys("korvet", "t", 0)
	exists := func(token string) bool {
		m := s.Do("EXISTS", keys.State(token))
		n, err := m.AsInt64()
		if err != nil {
			t.Fatal(err)
		}
		return n == 1
	}
	f.mustAppend(ref, "a")
	c.pass(2 * time.Minute)
	f.mustAppend(ref, "a")
	s.Do("HSET", keys.State("token1"), "exp", "1") // as a delayed append of the first term would
	c.pass(2 * time.Minute)
	f.mustAppend(ref, "a")
	redistest.Eventually(t, "the old token's state to be deleted", func() bool { return !exists("token1") })
	if !exists("token3") {
		t.Error("the current token's state is gone")
	}
}
