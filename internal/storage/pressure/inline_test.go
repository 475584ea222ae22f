package pressure

import (
	"context"
	"testing"
	"time"
)

func (w *world) sharedBytes(_ context.Context, shard string) (int64, error) {
	w.measurements.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if shard != "full" {
		return 0, nil
	}
	return w.topics["shared"].Bytes, nil
}

// offerInline offers 100 MiB/s through each broker for five seconds, and returns the MiB admitted.
func (w *world) offerInline() (admitted int) {
	for range 500 {
		for _, b := range w.brokers {
			if ticket, ok := b.AdmitInline(Write{Topic: "shared", Cost: mib}); ok {
				w.add("shared", mib)
				ticket.Done()
				admitted++
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	return admitted
}

func TestBrokersTogetherKeepInlineBatchesWithinTheShare(t *testing.T) {
	simulate(t, 3, map[string]Topic{"shared": {Bytes: 22 * mib}}, func(w *world) {
		time.Sleep(time.Minute)
		if n := w.measurements.Load(); n > 0 {
			w.t.Errorf("%d measurements without inline batches", n)
		}
		const share = 102 // MiB
		if n := w.offerInline(); n < share-22-3 || n > share-22+2 {
			w.t.Errorf("%d MiB were admitted on top of 22, with a share of %d", n, share)
		}
		w.add("shared", -50*mib)
		if n := w.offerInline(); n < 50-3 || n > 50+2 {
			w.t.Errorf("%d MiB were admitted after 50 were reconciled", n)
		}
	})
}

func TestInlineBatchesEndWhereProducersAreThrottled(t *testing.T) {
	simulate(t, 1, map[string]Topic{"": {Bytes: 170 * mib}}, func(w *world) {
		if n := w.offerInline(); n != 10 {
			w.t.Errorf("%d MiB were admitted, with 9.2 MiB left below 70 %%", n)
		}
	})
}
