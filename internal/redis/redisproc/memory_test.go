package redisproc

import (
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

func TestMaxMemoryIsRaisedOnlyWhileTheDataExceedsIt(t *testing.T) {
	const wanted = 8 << 20
	o := options(t.TempDir())
	p := startWith(t, o)
	do(t, p, "SETRANGE", "large", "20000000", "x")
	p.Stop(t.Context())

	o.MaxMemory = func(int64) int64 { return wanted }
	p = startWith(t, o)
	field := func(name string) int64 { return redisconn.InfoNumber(do(t, p, "INFO", "memory"), name) }
	if got, used := field("maxmemory"), field("used_memory"); got < used || got > 2*used {
		t.Errorf("maxmemory %d with %d bytes in use", got, used)
	}

	do(t, p, "DEL", "large")
	if err := p.lowerLimit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := field("maxmemory"); got != wanted {
		t.Errorf("maxmemory %d after the data has gone", got)
	}
}

func TestLimitsFollowTheData(t *testing.T) {
	for used, want := range map[int64][2]int64{
		100: {1000, 1000}, 960: {1000, 1440}, 990: {1089, 1485}, 2000: {2200, 2200},
	} {
		s := memoryStatus{used: used, limit: 2200, wanted: 1000}
		if got := [2]int64{s.firstLimit(), s.nextLimit()}; got != want {
			t.Errorf("%d used: first and next limit %v, want %v", used, got, want)
		}
	}
}
