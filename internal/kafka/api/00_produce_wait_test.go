package api

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// fakeTier admits a write unless it returns an error. The nil value admits all.
type fakeTier func(pressure.Write) error

func (fakeTier) CreateTables(context.Context, []*metadata.Topic) {}

func (f fakeTier) Admit(_ context.Context, w pressure.Write) (pressure.Ticket, error) {
	if f == nil {
		return pressure.Ticket{}, nil
	}
	return pressure.Ticket{}, f(w)
}

func (f fakeTier) AdmitInline(w pressure.Write) (pressure.Ticket, bool) {
	ticket, err := f.Admit(context.Background(), w)
	return ticket, err == nil
}

func TestHeldBackTopicFailsOnlyItsOwnPartition(t *testing.T) {
	b := newBroker(t, nil)
	var shared []bool
	b.api.handlers.produce.tier = fakeTier(func(w pressure.Write) error {
		if shared = append(shared, w.SharedConnection); w.Topic == "t" {
			return pressure.ErrHeldBack
		}
		return nil
	})
	req := produceOf("t", valuesOf("a"))
	do[*kmsg.ProduceResponse](b, req, 9)
	req.Topics = append(req.Topics, produceOf("t3", valuesOf("b")).Topics...)
	got := do[*kmsg.ProduceResponse](b, req, 9).Topics
	held, other := got[0].Partitions[0], got[1].Partitions[0]
	if held.ErrorCode != kerr.KafkaStorageError.Code || other.ErrorCode != 0 {
		t.Errorf("codes %d and %d, want KAFKA_STORAGE_ERROR and none", held.ErrorCode, other.ErrorCode)
	}
	if !errors.Is(b.logs.appends[1].Refusal, partition.ErrFull) {
		t.Errorf("the partition did not receive the rejection: %+v", b.logs.appends[1])
	}
	if shared[0] || !shared[1] {
		t.Errorf("the connection counts as shared: %v, want only from the second request on", shared)
	}
}

func TestRequestIsRefusedOnceItsClientHasGivenUp(t *testing.T) {
	for name, c := range map[string]struct {
		acks               int16
		inSocket, inMemory time.Duration
		closed, refused    bool
	}{
		"in time":                {acks: 1, inSocket: 20 * time.Second, inMemory: 6 * time.Second},
		"late in the socket":     {acks: 1, inSocket: 28 * time.Second, refused: true},
		"late after throttling":  {acks: -1, inSocket: 20 * time.Second, inMemory: 8 * time.Second, refused: true},
		"closed after waiting":   {acks: 1, inMemory: time.Second, closed: true, refused: true},
		"closed without waiting": {acks: 1, closed: true},
		"acks=0 is not retried":  {inSocket: time.Hour, closed: true},
	} {
		b := newBroker(t, nil)
		b.api.handlers.produce.tier = fakeTier(func(pressure.Write) error {
			b.now.Add(c.inMemory.Milliseconds())
			return nil
		})
		ctx, closeConnection := context.WithCancel(t.Context())
		if c.closed {
			closeConnection()
		}
		req := produceOf("t", valuesOf("a"))
		req.Version, req.Acks, req.TimeoutMillis = 9, c.acks, 30_000
		replied := make(chan handlerReply, 1)
		b.api.Serve(ctx, &server.Request{Version: 9, Body: req.AppendTo(nil), Conn: b.conn, Waited: c.inSocket},
			func(_ server.Response, err error) { replied <- handlerReply{err: err} })
		b.await(replied)
		closeConnection()
		if got := b.logs.appends[0].Refusal; errors.Is(got, partition.ErrAbandoned) != c.refused {
			t.Errorf("%s: refusal %v", name, got)
		}
	}
}
