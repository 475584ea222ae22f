package metadata

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestALossyElectionIsRecordedOnceEvenInAFullRedis(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 0))
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	record := func(epoch int64, want ...int64) []Loss {
		t.Helper()
		if err := s.RecordLossyElection(t.Context(), epoch, 0); err != nil {
			t.Fatal(err)
		}
		losses, err := ReadLosses(t.Context(), s.conn.redis, "korvet")
		var got []int64
		for _, loss := range losses {
			got = append(got, loss.ElectionEpoch)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("after recording epoch %d the losses are %v (%v), want %v", epoch, got, err, want)
		}
		return losses
	}
	record(9, 9)
	if err := AcknowledgeLosses(t.Context(), s.conn.redis, "korvet", record(9, 9)); err != nil {
		t.Fatal(err)
	}
	record(9)
	record(8)
	record(10, 10)
}
