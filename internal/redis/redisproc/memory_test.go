package redisproc

import (
	"context"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/internal/config/cgroup"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

func TestMaxMemoryIsHalfOfTheMachineAndNeverBelowTheData(t *testing.T) {
	dir := t.TempDir()
	p := start(t, dir)
	field := func(name string) int64 {
		n, _ := strconv.ParseInt(redisconn.InfoField(do(t, p, "INFO", "memory"), name), 10, 64)
		return n
	}
	if got, want := field("maxmemory"), min(field("total_system_memory"), cgroup.MemoryLimit())/2; got != want ||
		got == 0 {
		t.Errorf("maxmemory %d, want %d", got, want)
	}
	do(t, p, "SETRANGE", "large", "20000000", "x")
	p.Stop(t.Context())

	small := options(dir)
	small.MaxMemory = 5 << 20
	p, err := Start(t.Context(), small)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop(context.Background())
	if got, used := field("maxmemory"), field("used_memory"); got < used || got > 2*used ||
		do(t, p, "SET", "k", "v") != "OK" {
		t.Errorf("maxmemory %d with %d bytes in use", got, used)
	}
}
