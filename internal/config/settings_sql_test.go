package config

import (
	"strings"
	"testing"
)

func TestQueriesCountInTheMemoryBudget(t *testing.T) {
	type sizes struct{ queryMB, resultMB, concurrent, brokerMB int64 }
	for flags, want := range map[string]sizes{
		"":                              {512, 16, 4, 1024},
		"--korvet.memory-budget=128MB":  {64, 2, 1, 128},
		"--korvet.memory-budget=8GB":    {4096, 64, 4, 8192},
		"--korvet.sql.memory-bytes=2GB": {2048, 16, 4, 2560},
	} {
		c, _, err := Load(Sources{NoFile: true, Flags: strings.Fields(flags)})
		if err != nil {
			t.Fatal(err)
		}
		got := sizes{int64(c.SQL.MemoryBytes >> 20), int64(c.SQL.MaxBytes >> 20), int64(c.SQL.MaxConcurrent), c.brokerMemory() >> 20}
		if got != want {
			t.Errorf("%q: got %+v, want %+v", flags, got, want)
		}
	}
}
