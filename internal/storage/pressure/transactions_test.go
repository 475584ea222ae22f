package pressure

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestOnlyATransactionThatCannotGetRoomFails(t *testing.T) {
	own, other := Transaction{7, 100}, Transaction{8, 100}
	heldBy := func(txn Transaction, held, movable int64) Topic {
		return Topic{Bytes: (held + movable) * mib, Copied: true, Holder: txn, Held: held * mib, Movable: movable * mib}
	}
	for name, c := range map[string]struct {
		topics map[string]Topic
		want   error
	}{
		"it fills Redis":          {map[string]Topic{"t": heldBy(own, 234, 0)}, ErrTransactionTooLarge},
		"over two topics":         {map[string]Topic{"t": heldBy(own, 30, 1), "u": heldBy(own, 203, 0)}, ErrTransactionTooLarge},
		"beside data that stays":  {map[string]Topic{"t": heldBy(own, 100, 0), "": {Bytes: 134 * mib}}, ErrTransactionTooLarge},
		"earlier records move":    {map[string]Topic{"t": heldBy(own, 200, 34)}, ErrHeldBack},
		"it is small":             {map[string]Topic{"t": heldBy(own, 4, 0), "": {Bytes: 242 * mib}}, ErrHeldBack},
		"behind another":          {map[string]Topic{"t": heldBy(other, 234, 0)}, ErrHeldBack},
		"another may end":         {map[string]Topic{"t": heldBy(own, 134, 0), "u": heldBy(other, 100, 0)}, ErrHeldBack},
		"the producer's last one": {map[string]Topic{"t": heldBy(Transaction{7, 99}, 234, 0)}, ErrHeldBack},
	} {
		simulate(t, 1, c.topics, func(w *world) {
			delay, err := w.write(0, Write{Topic: "t", Cost: mib, Tiered: true, Transaction: own})
			if !errors.Is(err, c.want) {
				t.Fatalf("%s: %v, want %v", name, err, c.want)
			}
			namesLimit := strings.Contains(err.Error(), "the limit is 233 MiB of a maxmemory of 256 MiB")
			if c.want == ErrTransactionTooLarge && (delay > stuckAfter+time.Second || !namesLimit) {
				t.Errorf("%s: after %v: %v", name, delay, err)
			}
		})
	}
}

func TestTransactionWaitsWhileRedisFreesMemory(t *testing.T) {
	own := Transaction{7, 100}
	topics := map[string]Topic{"t": {Bytes: 100 * mib, Holder: own, Held: 100 * mib}, "": {Bytes: 134 * mib}}
	simulate(t, 1, topics, func(w *world) {
		time.AfterFunc(stuckAfter/2, func() { w.add("", -30*mib) })
		if _, err := w.write(0, Write{Topic: "t", Cost: mib, Tiered: true, Transaction: own}); err != nil {
			t.Error(err)
		}
	})
}
