package partition_test

import (
	"errors"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func TestQueuedBatchIsNotAppendedAfterItsClientHasGivenUp(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	for name, client := range map[string]partition.Patience{
		"timeout":           {Waited: 26 * time.Second, Limit: 27 * time.Second},
		"closed connection": {Closed: closed},
	} {
		clock, pass := manualClock()
		ref := newRef("t")
		f, gate, first := appendInFlight(t, redistest.Start(t), ref, partition.Dependencies{Clock: clock})
		late := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "late"), partition.AppendOptions{Client: client})
		patient := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "patient"), all)
		pass(time.Second)
		gate.releaseLast(nil)
		wantOffset(t, first, 1)
		wantOffset(t, patient, 2)
		if o := <-late; !errors.Is(o.err, partition.ErrAbandoned) {
			t.Errorf("%s: got %+v, want a refusal", name, o)
		}
	}
}

func TestLaterBatchDoesNotOvertakeOneThatWasHeldBack(t *testing.T) {
	f, ref := newFixture(t, redistest.Start(t), "1/a", nil), newRef("t")
	held := f.appendAsync(ref, step{seq: 0}.batch(t, 7), partition.AppendOptions{Refusal: partition.ErrFull})
	if o := <-held; !errors.Is(o.err, partition.ErrFull) {
		t.Fatalf("got %+v, want the refusal", o)
	}
	f.play(t, ref, 7, step{seq: 1, err: partition.ErrFull}, step{seq: 0, want: 0}, step{seq: 1, want: 1})
}
