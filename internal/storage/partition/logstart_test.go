package partition_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// raise moves the log start as a storage worker of another process does.
func (f *fixture) raise(ref partition.Ref, start int64) {
	f.t.Helper()
	keys := redisstream.NewKeys("korvet", ref.Topic, ref.Partition)
	claim := redisstream.Claim{TopicID: ref.TopicID(), Fence: 1}
	if _, err := f.localStore.RaiseStart(f.t.Context(), keys, claim, start); err != nil {
		f.t.Fatalf("raise log start: %v", err)
	}
}

func (f *fixture) readAt(ref partition.Ref, offset int64) error {
	_, err := f.Read(f.t.Context(), ref, partition.ReadRequest{Offset: offset, MaxBytes: 1000, AtLeastOne: true}, nil)
	return err
}

// manualBroker returns a broker whose clock the test advances.
func manualBroker(t *testing.T, s *redistest.Server) (f *fixture, pass func(time.Duration)) {
	clock, pass := manualClock()
	return newBroker(t, s, "1/a", nil, partition.Dependencies{Clock: clock}), pass
}

// manualClock returns a clock that the test advances.
func manualClock() (clock *partition.Clock, pass func(time.Duration)) {
	var now atomic.Int64
	now.Store(int64(time.Hour))
	clock = &partition.Clock{Now: func() time.Duration { return time.Duration(now.Load()) }, Token: rand.Text}
	return clock, func(d time.Duration) { now.Add(int64(d)) }
}

func TestConcurrentReadsShareOneLogStartRefresh(t *testing.T) {
	clock, pass := manualClock()
	h, ref := &hookedStore{}, newRef("t")
	f := hooked(t, redistest.Start(t), h, nil, partition.Dependencies{Clock: clock})
	f.mustAppend(ref, numbers(0, 20)...)
	f.raise(ref, 5)
	pass(time.Minute)
	asked, answer := make(chan struct{}, 100), make(chan struct{})
	h.onStart = func() { asked <- struct{}{}; <-answer }
	var begun, all sync.WaitGroup
	for range 50 {
		begun.Add(1)
		all.Go(func() {
			begun.Done()
			if err := f.readAt(ref, 4); !errors.Is(err, partition.ErrOffsetOutOfRange) {
				t.Errorf("below the new start: %v", err)
			}
		})
	}
	begun.Wait()
	<-asked
	over, cancel := context.WithCancel(t.Context())
	cancel()
	// It does not wait for the refresh, which is still blocked, and so finds its record in the cache.
	if _, err := f.Read(over, ref, partition.ReadRequest{Offset: 19, MaxBytes: 1000, AtLeastOne: true}, nil); err != nil {
		t.Errorf("a cancelled read: %v", err)
	}
	close(answer)
	all.Wait()
	if n := len(asked); n > 0 {
		t.Errorf("%d more asked", n)
	}
}

func TestAReadUsesARefreshThatEndedAfterItsSnapshot(t *testing.T) {
	f, pass := manualBroker(t, redistest.Start(t))
	ref := newRef("t")
	f.mustAppend(ref, numbers(0, 20)...)
	f.raise(ref, 5)
	pass(time.Minute)

	readDeleted := func() { f.expectErr(f.readAt(ref, 4), partition.ErrOffsetOutOfRange) }
	f.expectErr(f.InterruptNextRead(ref, readDeleted), nil)
	readDeleted()
}

func TestReadersLearnWithinASecondOfALogStartThatRose(t *testing.T) {
	f, pass := manualBroker(t, redistest.Start(t))
	ref := newRef("t")
	f.mustAppend(ref, numbers(0, 20)...)
	f.raise(ref, 5)
	pass(time.Second)
	redistest.Eventually(t, "the read below the log start to be refused", func() bool { // refreshed in the background
		return errors.Is(f.readAt(ref, 4), partition.ErrOffsetOutOfRange)
	})
	if got := f.readAll(ref, 5, 10_000); !same(got, dense(5, numbers(5, 20)...)) {
		t.Errorf("read %v", got)
	}
	f.raise(ref, 10)
	pass(time.Minute) // after an idle period, the first read must not return deleted records
	if err := f.readAt(ref, 9); !errors.Is(err, partition.ErrOffsetOutOfRange) {
		t.Errorf("after a pause: %v", err)
	}
}

// A read may find no entries because they were deleted a moment ago. It is then out of range, and must not be sent to
// the remote tier, which has nothing of this log.
func TestAReadOfJustDeletedRecordsIsOutOfRange(t *testing.T) {
	s := redistest.Start(t)
	f := newFixture(t, s, "1/a", func(s *partition.Settings) { s.TailCacheBytes = 1 })
	ref := newRef("t")
	f.mustAppend(ref, numbers(0, 20)...)
	if got := f.readAll(ref, 0, 10_000); len(got) != 20 {
		t.Errorf("read %v", got)
	}
	gone := func(start int64) {
		t.Helper()
		f.raise(ref, start)
		stream := redisstream.NewKeys("korvet", "t", 0).Stream
		s.Do("XTRIM", stream, "MAXLEN", fmt.Sprint(20-start))
	}
	gone(8)
	if err := f.readAt(ref, 3); !errors.Is(err, partition.ErrOffsetOutOfRange) {
		t.Errorf("a read of deleted records: %v", err)
	}
	if got := f.readAll(ref, 8, 10_000); !same(got, dense(8, numbers(8, 20)...)) {
		t.Errorf("read %v", got)
	}
	gone(20)
	if err := f.readAt(ref, 12); !errors.Is(err, partition.ErrOffsetOutOfRange) {
		t.Errorf("a read after all records were deleted: %v", err)
	}
}

func TestOffsetsAreListedFromTheCurrentLogStart(t *testing.T) {
	f, _ := manualBroker(t, redistest.Start(t))
	ref := newRef("t")
	f.mustAppend(ref, numbers(0, 20)...)
	f.raise(ref, 7)
	if b := f.bounds(ref); b.LogStart != 7 || b.LogEnd != 20 {
		t.Errorf("bounds %+v", b)
	}
	f.raise(ref, 9)
	if got, err := f.OffsetForTime(t.Context(), ref, 0); err != nil || got.Offset != 9 {
		t.Errorf("the first record of all is %+v, %v", got, err)
	}
}

func TestALogStartOfAnotherIncarnationIsIgnored(t *testing.T) {
	s := redistest.Start(t)
	f, _ := manualBroker(t, s)
	ref := newRef("t")
	f.mustAppend(ref, numbers(0, 20)...)
	s.Do("HSET", redisstream.NewKeys("korvet", "t", 0).Segments, "topic", "another", "start", "11")
	if b := f.bounds(ref); b.LogStart != 0 {
		t.Errorf("bounds %+v", b)
	}
}

func TestBoundsComeFromMemoryWhileRedisIsDown(t *testing.T) {
	s := redistest.Start(t)
	f, _ := manualBroker(t, s)
	ref := newRef("t")
	f.mustAppend(ref, numbers(0, 20)...)
	s.Kill()
	if b := f.bounds(ref); b.LogEnd != 20 {
		t.Errorf("bounds %+v", b)
	}
}

// A takeover reads the registry first. If the log start rises during its later steps, the first read must find out.
func TestALogStartThatRoseDuringATakeoverHolds(t *testing.T) {
	s := redistest.Start(t)
	before, ref := newFixture(t, s, "1/a", nil), newRef("t")
	before.mustAppend(ref, numbers(0, 20)...)
	if err := before.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	var once sync.Once
	f := hooked(t, s, &hookedStore{wrap: func(c redisio.Conn) redisio.Conn {
		return &tappedConn{Conn: c, reply: func(r redisio.Reply) redisio.Reply { return r },
			write: func(w io.Writer, p []byte) (int, error) {
				if bytes.Contains(p, []byte("HSCAN")) { // the state, which is read after the registry
					once.Do(func() { before.raise(ref, 5) })
				}
				return w.Write(p)
			}}
	}}, nil, partition.Dependencies{})
	f.mustAppend(ref, "20")
	if err := f.readAt(ref, 4); !errors.Is(err, partition.ErrOffsetOutOfRange) {
		t.Errorf("below the log start: %v", err)
	}
}

// The first read after a takeover asks Redis for the log start. If Redis has frozen since, the read must not wait for
// the connection to time out.
func TestTheFirstReadOfATermIsServedFromMemoryWhileRedisIsFrozen(t *testing.T) {
	s := redistest.Start(t)
	o, ref := options(t, s), newRef("t")
	o.DialTimeout = time.Hour // a read waits for as long
	f := newBrokerOn(t, redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler))), "1/a", nil,
		partition.Dependencies{})
	f.mustAppend(ref, numbers(0, 20)...)
	s.Pause()
	defer s.Resume()
	read := make(chan [][]byte, 1)
	go func() { read <- f.read(ref, partition.ReadRequest{MaxBytes: 1 << 20}) }()
	select {
	case got := <-read:
		if len(got) != 1 {
			t.Errorf("%d batches, want the one that was appended", len(got))
		}
	case <-time.After(time.Minute):
		t.Fatal("no answer from memory")
	}
}
