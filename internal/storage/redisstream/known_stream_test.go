package redisstream

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
)

const largeValue = 70_000

// largeLog is a partition of large records, and its leader.
type largeLog struct {
	*fixture
	appender *Appender
	token    string
	ms       uint64
	end      int64
}

func newLargeLog(t *testing.T) *largeLog {
	l := &largeLog{fixture: newFixture(t)}
	l.lead()
	l.add(3)
	return l
}

func (l *largeLog) lead() {
	l.appender = NewAppender(l.keys)
	l.renew()
}

// renew fences as a leader does after a pause.
func (l *largeLog) renew() {
	fenced, token := l.mustFence(func(q *FenceRequest) { q.LargeEntries = l.appender.HasLargeEntries() })
	l.token = token
	l.ms = max(fenced.Now, fenced.Floor)
	l.end = EndOffset(fenced.LastSeq)
}

func (l *largeLog) add(n int) {
	list := make([]record.Record, n)
	for i := range list {
		list[i].Value = make([]byte, largeValue)
	}
	l.addSource(Source{Records: &records{list: list}, Count: n})
}

func (l *largeLog) addMarker() { l.addSource(Source{Marker: &Marker{}, Count: 1}) }

func (l *largeLog) addSource(s Source) {
	l.ms++
	done := make(chan error, 1)
	a := &Append{Token: l.token, Ms: l.ms, Base: l.end, Expiry: l.ms + 1, Sources: []Source{s}}
	l.appender.Send(l.conn, a, func(err error) { done <- err })
	if err := <-done; err != nil {
		l.Fatal(err)
	}
	l.end += int64(s.Count)
}

// addForeign adds another client's entry, and removes the given number of oldest entries.
func (l *largeLog) addForeign(removed int64) {
	l.ms++
	length := must(strconv.ParseInt(l.text("XLEN", l.keys.Stream), 10, 64))
	l.Do("XADD", l.keys.Stream, "MAXLEN", fmt.Sprint(length+1-removed), fmt.Sprint(l.ms, "-0"), "f", "v")
}

// exact returns the status as XINFO gives it.
func (l *largeLog) exact() PartitionStatus {
	return must(NewStore(l.localStore.Client).ReadStatus(l.Context(), l.keys))
}

func TestStatusOfLargeRecordsTransfersNone(t *testing.T) {
	l := newLargeLog(t)
	l.readStatus()
	sent := func() int { return must(strconv.Atoi(l.Info("total_net_output_bytes"))) }
	check := func(state string) {
		before := sent()
		l.readStatus()
		l.readStatuses(NewKeys("korvet", "other", 0), l.keys)
		l.mirror(0)
		l.mirror(l.end)
		if bytes := sent() - before; bytes >= largeValue {
			t.Errorf("%s: Redis sent %d bytes", state, bytes)
		}
		if got, want := l.delivered(l.keys.Stream)[mirrored], l.lastID(l.keys.Stream); got != want {
			t.Errorf("%s: the mirrored group is at %s, want %s", state, got, want)
		}
	}

	check("idle")
	l.addMarker()
	l.add(2)
	check("busy")
	l.renew()
	l.add(1)
	check("after a pause")
	l.add(1)
	l.Do("CONFIG", "SET", "maxmemory", "1")
	check("full")
	if n := l.calls("xrange"); n != "0" {
		t.Errorf("scripts have read entries %s times", n)
	}
}

func TestRememberedStatusEqualsAFreshOne(t *testing.T) {
	l := newLargeLog(t)
	changes := []func(){
		func() { l.add(1) },
		func() { l.add(2) },
		func() { l.add(3) },
		l.addMarker,
		l.lead,
		l.renew,
		func() { l.roll(incarnationOne, l.exact().Open) },
		func() { l.Do("XDEL", l.keys.Stream, l.exact().First.String()) },
		func() { l.Do("XDEL", l.keys.Stream, l.exact().Last.String()) },
		func() { // a leader of an earlier release, which counts no entries
			l.lead()
			l.readStatus()
			l.add(1)
			l.Do("HDEL", l.keys.State(l.token), entriesField)
		},
		func() {
			status := l.exact()
			status.Now = l.ms + 60_000
			must(l.localStore.CloseLease(l.Context(), l.keys, l.token, &status))
			l.ms = max(l.ms, l.exact().lastGenerated.Ms)
		},
	}

	random := rand.New(rand.NewPCG(1, 1))
	for step := range 300 {
		for range random.IntN(4) {
			changes[random.IntN(len(changes))]()
		}
		if random.IntN(8) == 0 {
			l.addForeign(random.Int64N(2))
		}

		want := l.exact()
		var got PartitionStatus
		if step%2 == 0 {
			got = l.readStatus()
		} else {
			got = l.readStatuses(NewKeys("korvet", "other", 0), l.keys)[1]
			want.Now = got.Now
			want.leader = nil
		}
		want.large = got.large // it stays set when a small entry follows
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("step %d:\n got %+v\nwant %+v", step, got, want)
		}
	}
}

func TestRememberedStatusFollowsRedisBackInTime(t *testing.T) {
	l := newLargeLog(t)
	want := l.readStatus()
	keys := []string{l.keys.Stream, l.keys.State(l.token)}
	for _, key := range keys {
		l.Do("COPY", key, key+"-saved")
	}
	l.add(1)
	l.Do("XTRIM", l.keys.Stream, "MAXLEN", "3")
	l.readStatus()

	for _, key := range keys {
		l.Do("RENAME", key+"-saved", key)
	}
	if got := l.readStatus(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestDerivedStatusIsConfirmedLater(t *testing.T) {
	l := newLargeLog(t)
	l.readStatus()
	l.addForeign(1)
	l.add(1)
	l.readStatus()

	l.localStore.now = func() time.Time { return time.Now().Add(2 * maxDerivedAge) }
	if got := l.readStatus().FirstOffset; got != 1 {
		t.Errorf("first offset %d, want 1", got)
	}
}

func TestFenceFindsTheLastIDWithoutLargeEntries(t *testing.T) {
	l := newLargeLog(t)
	large := func(q *FenceRequest) { q.LargeEntries = true }
	want := ID{l.ms + 5, 9}.String()
	l.Do("XSETID", l.keys.Stream, want)
	l.Do("XGROUP", "CREATE", l.keys.Stream, "app", "0")
	l.Do("CONFIG", "SET", "maxmemory", "1")
	l.Do("CONFIG", "RESETSTAT")

	fenced, _ := l.mustFence(large)
	sent := must(strconv.Atoi(l.Info("total_net_output_bytes")))
	if groups := l.delivered(l.keys.Stream); fenced.FoundID != want || sent >= largeValue || len(groups) != 1 {
		t.Errorf("found %s, want %s; Redis sent %d bytes; groups %v", fenced.FoundID, want, sent, groups)
	}

	l.Do("DEL", l.keys.Stream)
	fenced, _ = l.mustFence(large)
	if fenced.FoundID != "" || !fenced.EndMismatch {
		t.Errorf("without a stream: %+v", fenced)
	}
}

func TestStatusTellsWhetherALargeRecordFollows(t *testing.T) {
	l := newLargeLog(t)
	check := func(state string, offset int64, want bool) {
		status := l.readStatus()
		if got := status.LargeRecordFollows(offset); got != want {
			t.Errorf("%s: %t, want %t", state, got, want)
		}
	}

	l.add(1)
	check("before the last record", 3, true)
	check("at the end", 4, false)
	l.addMarker()
	check("before a marker", 4, false)
	l.add(1)
	check("before a marker and a record", 4, true)
	l.Do("XDEL", l.keys.Stream, l.exact().Last.String())
	check("before a deleted record", 4, false)

	_, l.token = l.mustFence(func(q *FenceRequest) { q.Layout = record.BatchLayout })
	l.add(1)
	l.Do("HSET", l.keys.State(l.token), StableField, "6")
	check("before an open transaction", 4, false)
}
