package resume

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRunsThatFailAtRandomStoreEachRecordOnce(t *testing.T) {
	const records = 200
	random := rand.New(rand.NewPCG(1, 2))
	dir := t.TempDir()
	point := Point{Topic: "t"}
	var stored []int64
	for point.Prefix() < records {
		ledger := NewLedger(point, nil)
		for n := int64(1); n <= records && random.IntN(100) > 0; n++ {
			if point.Has(n) {
				continue
			}
			slot, _ := ledger.Begin(n, &kgo.Record{})
			outcome := Outcome(random.IntN(3))
			ledger.End(slot, &kgo.Record{}, outcome)
			if outcome == Stored {
				stored = append(stored, n)
			}
		}

		point = ledger.Close()
		if _, ok := ledger.Begin(records+1, &kgo.Record{}); ok {
			t.Fatal("a record may be sent after the point was taken")
		}
		argument, err := point.Save(dir)
		if err == nil {
			point, err = Load(argument, "t")
		}
		if err != nil {
			t.Fatal(err)
		}
		point.ResendUnknown()
	}

	slices.Sort(stored)
	if len(stored) != records || len(slices.Compact(stored)) != records {
		t.Errorf("stored %v", stored)
	}
}

func TestAStoredRecordSettlesOneUnknownRecordOfItsTime(t *testing.T) {
	sum := digest(nil, []byte("v"))
	s := newSearch([]Unknown{{1, 5, sum}, {2, 5, sum}, {3, 6, sum}})
	for _, ms := range []int64{5, 7} {
		s.match(&kgo.Record{Value: []byte("v"), Timestamp: time.UnixMilli(ms)})
	}
	if len(s.found) != 1 || !s.found[1] {
		t.Errorf("found %v", s.found)
	}
}
