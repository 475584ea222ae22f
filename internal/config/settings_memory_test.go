package config

import (
	"math"
	"testing"
)

func TestMemorySharesAddUpToTheBudget(t *testing.T) {
	for budget, tailCache := range map[string]Bytes{"128MB": 8 << 20, "1GB": 64 << 20, "8GB": 512 << 20} {
		c, _, err := Load(Sources{NoFile: true, Flags: []string{"--korvet.memory-budget=" + budget}})
		if err != nil {
			t.Fatal(err)
		}
		if c.MemoryTotal() != c.Memory.Budget || c.Broker.TailCacheBytes != tailCache || !c.Memory.CacheBorrows {
			t.Errorf("%s: shares of %d bytes, tail cache of %d", budget, c.MemoryTotal(), c.Broker.TailCacheBytes)
		}
	}
}

func TestExplicitSettingReplacesItsMemoryShare(t *testing.T) {
	c, _, err := Load(Sources{
		NoFile: true, Flags: []string{"--korvet.memory-budget=512MB", "--korvet.broker.tail-cache-bytes=1GB"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if c.Broker.TailCacheBytes != 1<<30 || c.Memory.CacheBorrows || c.MemoryTotal() != (512-32+1024)<<20 {
		t.Errorf("tail cache of %d bytes, %d in total", c.Broker.TailCacheBytes, c.MemoryTotal())
	}
}

func TestDefaultBudgetFollowsALowerMemoryLimit(t *testing.T) {
	const external = "--korvet.redis.uri=redis://redis.example:6379"
	for _, c := range []struct {
		limit int64
		flags []string
		want  Bytes
	}{
		{0, nil, 1 << 30}, {math.MaxInt64, nil, 1 << 30}, {3 << 30, nil, 1 << 30}, {1536 << 20, nil, 512 << 20},
		{1 << 30, []string{external}, 1 << 30}, {512<<20 + 4096, []string{external}, 512 << 20},
		{2 << 30, []string{"--korvet.peers=a,b,c", "--korvet.peer-secret-file=secret"}, 512 << 20},
		{64 << 20, nil, 128 << 20}, {256 << 20, []string{"--korvet.memory-budget=1GB"}, 1 << 30},
	} {
		got, _, err := Load(Sources{NoFile: true, Flags: c.flags, MemoryLimit: c.limit})
		if err != nil {
			t.Fatal(err)
		}
		if got.Memory.Budget != c.want || got.MemoryTotal() != c.want {
			t.Errorf("%+v: budget %d, shares of %d", c, got.Memory.Budget, got.MemoryTotal())
		}
	}
}
