package checker

import (
	"slices"
	"testing"
)

func TestQueueCheckerFindsLostAndRepeatedRecords(t *testing.T) {
	record := Entry{Offset: 7, Digest: 1}
	fetched := func(count int16, at int64) Delivery { return Delivery{Entry: record, Count: count, Requested: at} }
	confirmed := func(at int64) Verdict { return Verdict{Offset: 7, Confirmed: at} }
	for name, c := range map[string]struct {
		deliveries []Delivery
		verdicts   []Verdict
		want       []Kind
	}{
		"accepted":                       {[]Delivery{fetched(1, 1)}, []Verdict{confirmed(2)}, nil},
		"never delivered":                {nil, nil, []Kind{Unprocessed}},
		"not delivered again":            {[]Delivery{fetched(1, 1)}, nil, []Kind{Unprocessed}},
		"at the delivery limit":          {[]Delivery{fetched(3, 1)}, nil, nil},
		"again after a confirmation":     {[]Delivery{fetched(1, 1), fetched(1, 3)}, []Verdict{confirmed(2), confirmed(4)}, []Kind{Repeated}},
		"again after a lost response":    {[]Delivery{fetched(1, 1), fetched(2, 3)}, []Verdict{confirmed(0), confirmed(4)}, nil},
		"again before a lost response":   {[]Delivery{fetched(1, 1), fetched(2, 3)}, []Verdict{confirmed(2), confirmed(0)}, []Kind{Repeated}},
		"in a fetch that was under way":  {[]Delivery{fetched(1, 1), fetched(2, 2)}, []Verdict{confirmed(3)}, nil},
		"another record than in the log": {[]Delivery{{Entry: Entry{Offset: 7}}}, []Verdict{confirmed(2)}, []Kind{LiveChanged}},
	} {
		report := CheckQueue(QueueRun{3, c.deliveries, c.verdicts}, map[int32][]Entry{0: {record}})
		var got []Kind
		for _, f := range report.Faults {
			got = append(got, f.Kind)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, report, c.want)
		}
	}
}
