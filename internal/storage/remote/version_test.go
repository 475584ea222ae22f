package remote

import "testing"

func TestCachedBatchesOfACompactedTableEndWhenLaterRecordsLeaveRedis(t *testing.T) {
	g := newRig(t, small())
	g.commit(g.write(span(0, 10), plain, testOptions))
	s, err := g.reader.snapshotOf(t.Context(), g.ref)
	if err != nil {
		t.Fatal(err)
	}
	isCurrent := func(end int64) bool {
		_, ok := g.reader.Version(g.ref, end)
		return ok
	}
	if !isCurrent(20) {
		t.Error("later records have outdated the version of a table that is not compacted")
	}
	s.compactedEnds = map[int32]int64{0: 10}
	if !isCurrent(10) || isCurrent(11) {
		t.Errorf("the compacted table is current up to 10: %t, and up to 11: %t", isCurrent(10), isCurrent(11))
	}
}
