package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// newSharedBroker returns a broker with the shared topic s, whose appends wait for sendWindow.
func newSharedBroker(t *testing.T, change func(*Settings)) *broker {
	b := newBroker(t, change)
	b.api.handlers.produce.lookup.view(b.create("s", 100, nil)).Layout = record.SharedLayout
	b.logs.hold = true
	return b
}

// sendWindow sends n requests at once, answers them after a flush interval and returns the last batch's route.
func (b *broker) sendWindow(n int, request func() *kmsg.ProduceRequest) partition.Route {
	var replies []<-chan handlerReply
	for range n {
		replies = append(replies, b.startRequest(request(), 9))
	}
	b.now.Add(250)
	b.logs.release()
	for _, reply := range replies {
		b.await(reply)
	}
	return b.logs.appends[len(b.logs.appends)-1].Route
}

// batchesOf returns requests with a batch of this size for each of the first partitions.
func batchesOf(bytes, partitions int) func() *kmsg.ProduceRequest {
	return func() *kmsg.ProduceRequest {
		return produceOf("s", slices.Repeat([][]byte{valuesOf(strings.Repeat("v", bytes))}, partitions)...)
	}
}

func TestOnlyProducersThatUploadsWouldLimitGetInlineBatches(t *testing.T) {
	next := int32(0)
	sticky := func() *kmsg.ProduceRequest {
		req := batchesOf(16_000, 1)()
		next++
		req.Topics[0].Partitions[0].Partition = next % 100
		return req
	}
	for name, c := range map[string]struct {
		window  int
		pause   time.Duration
		request func() *kmsg.ProduceRequest
		want    partition.Route
	}{
		"a backlog on one partition":     {5, 0, batchesOf(16_000, 1), partition.Inline},
		"a backlog on twelve partitions": {5, 0, batchesOf(16_000, 12), partition.Inline},
		"one request at a time":          {1, 0, batchesOf(16_000, 1), partition.Inline},
		"light traffic":                  {5, 0, batchesOf(1000, 100), partition.Uploaded},
		"one full batch per partition":   {5, 0, sticky, partition.Uploaded},
		"large batches":                  {5, 0, batchesOf(200_000, 1), partition.Uploaded},
		"large requests":                 {5, 0, batchesOf(16_000, 100), partition.Uploaded},
		"room in the window":             {3, 0, batchesOf(16_000, 1), partition.Uploaded},
		"no limit on requests in flight": {6, 0, batchesOf(16_000, 1), partition.Uploaded},
		"pauses between requests":        {1, time.Second, batchesOf(16_000, 1), partition.Uploaded},
	} {
		b := newSharedBroker(t, nil)
		for range 7 {
			b.now.Add(c.pause.Milliseconds())
			b.sendWindow(c.window, c.request)
		}
		routes := make([]partition.Route, len(b.logs.appends))
		for i, opt := range b.logs.appends {
			routes[i] = opt.Route
		}
		if routes[0] != partition.Uploaded || slices.Max(routes) != c.want || routes[len(routes)-1] != c.want {
			t.Errorf("%s: routes %v, want %d", name, routes, c.want)
		}
	}
}

func TestBlockedConnectionStaysInlineForAWhileAndTakesItsPartitionsAlong(t *testing.T) {
	b := newSharedBroker(t, nil)
	expect := func(what string, got, want partition.Route) {
		t.Helper()
		if got != want {
			t.Errorf("%s: route %d, want %d", what, got, want)
		}
	}
	b.sendWindow(5, batchesOf(16_000, 1))
	expect("the second window", b.sendWindow(1, batchesOf(16_000, 1)), partition.Inline)
	b.now.Add(5000)
	expect("its light traffic", b.sendWindow(1, batchesOf(10, 1)), partition.Inline)

	blocked := b.conn
	b.conn = &server.ConnInfo{ID: 2, Local: blocked.Local, Remote: blocked.Remote, Draining: blocked.Draining}
	expect("another producer of the partition", b.sendWindow(1, batchesOf(10, 1)), partition.Inline)
	expect("its large batch", b.sendWindow(1, batchesOf(200_000, 1)), partition.UploadedEarly)
	expect("another partition", b.sendWindow(1, batchesOf(10, 2)), partition.Uploaded)

	b.conn = blocked
	b.api.handlers.produce.tier = fakeTier(func(w pressure.Write) error {
		if w.Cost > 10_000 {
			return pressure.ErrHeldBack
		}
		return nil
	})
	expect("without memory", b.sendWindow(1, batchesOf(16_000, 1)), partition.UploadedEarly)
	if err := b.logs.appends[len(b.logs.appends)-1].Refusal; err != nil {
		t.Errorf("without memory: %v", err)
	}
	b.now.Add(blockedFor.Milliseconds())
	expect("long after the backlog", b.sendWindow(1, batchesOf(10, 1)), partition.Uploaded)
}

func TestInlineBatchesCanBeTurnedOff(t *testing.T) {
	b := newSharedBroker(t, func(s *Settings) { s.InlineBatches = false })
	for range 3 {
		if got := b.sendWindow(5, batchesOf(16_000, 1)); got != partition.Uploaded {
			t.Errorf("route %d", got)
		}
	}
}
