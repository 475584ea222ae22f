package delivery

import (
	"errors"
	"testing"
	"time"
)

func TestStoredFormDropsLocksAndKeepsCounts(t *testing.T) {
	rules, w := Rules{LockDuration: time.Minute, DeliveryLimit: 5, MaxLocks: 100, DeadLetters: true}, New(120)
	w.Acquire(time.Time{}, rules, Demand{Member: "a", MaxRecords: 10}, Extent{120, 130, []Run{{First: 120, Last: 129}}})
	acks := []Ack{{120, 121, []int8{Release}}, {123, 125, []int8{Accept, Accept, Reject}}}
	if err := w.Acknowledge(time.Time{}, rules, "a", acks); err != nil {
		t.Fatal(err)
	}
	if got, want := w.Encode(7), "120 7 5 0 2a1 1a0 2d0 1r1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzDecode(f *testing.F) {
	for _, text := range []string{"120 7 0 3 2a1 498d0", "0 -1 0 0", "1 2 3 4 1r1 1x5 1a0", "", "-1 0 0 0", "0 0 0 0 0a1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		stored, err := Decode(text)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Fatal(err)
			}
			return
		}
		encoded := stored.Encode(stored.LeaderEpoch)
		if again, err := Decode(encoded); err != nil || again.Encode(again.LeaderEpoch) != encoded {
			t.Errorf("%q is written as %q, which does not read back: %v", text, encoded, err)
		}
	})
}
