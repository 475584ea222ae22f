package checker

import "testing"

func TestCompactionMayRemoveOnlySupersededRecords(t *testing.T) {
	producer := Producer{Idempotent: true}
	var log []Entry
	for i, key := range []string{"a", "b", "a"} {
		producer.Sent = append(producer.Sent, Sent{Seq: int64(i), Key: key, Outcome: Acked, Offset: int64(i)})
		log = append(log, Entry{Offset: int64(i), ID: ID{Seq: int64(i)}})
	}
	check := func(final, live []Entry) (*Report, int) {
		return CheckCompacted(Run{Producers: []Producer{producer}, Final: map[int32][]Entry{0: final}, Views: []View{{Entries: live}}})
	}
	if r, removed := check(log[1:], log); !r.OK() || removed != 1 {
		t.Errorf("without a superseded record: %d removed, %s", removed, r)
	}
	if r, _ := check(log[2:], nil); r.Count(Lost) != 1 {
		t.Errorf("without a key's newest record: %s", r)
	}
	if r, _ := check(log, log[2:]); r.Count(LiveGap) != 1 {
		t.Errorf("a consumer skipped a key's newest record: %s", r)
	}
}
