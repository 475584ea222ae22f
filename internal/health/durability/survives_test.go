package durability

import (
	"slices"
	"strings"
	"testing"
)

func TestSentenceDescribesTheLeastSafePrimary(t *testing.T) {
	primary := func(expected, inSync int, change func(*Primary)) Primary {
		p := Primary{
			Address: "r:1", Expected: expected, Minimum: (expected + 1) / 2, halfMayGo: expected%2 == 1, witnesses: true,
			Replicas: slices.Repeat([]Replica{{State: InSync}}, inSync),
		}
		if change != nil {
			change(&p)
		}
		return p
	}
	for _, c := range []struct {
		primary          Primary
		brokers          int
		want             string
		atRisk, refusing bool
	}{
		{primary(2, 2, nil), 3, "any one machine without losing an acknowledged record.", false, false},
		{primary(4, 4, nil), 1, "any 2 machines without losing an acknowledged record; clients wait", false, false},
		{primary(2, 1, nil), 3, "but then refuses writes", true, false},
		{primary(2, 0, nil), 3, "NOT_ENOUGH_REPLICAS, because 0 of the 2 replicas of r:1", true, true},
		{primary(1, 1, nil), 3, "any one machine without losing an acknowledged record.", false, false},
		{primary(1, 1, func(p *Primary) { p.witnesses = false }), 3, "still reach the old primary", false, false},
		{primary(1, 0, nil), 3, "runs without its replica", true, false},
		{primary(1, 1, func(p *Primary) { p.noWait = true }), 3, "because it refuses WAIT", true, false},
		{primary(0, 2, nil), 3, "may lose acknowledged records, because korvet does not require", true, false},
		{primary(2, 2, func(p *Primary) { p.Minimum = 0 }), 3, "korvet.redis.min-replicas is 0", true, false},
		{primary(0, 0, nil), 1, "neither a replica nor an AOF", false, false},
		{primary(0, 0, func(p *Primary) { p.aof = true }), 1, "a crash of Redis or a power failure may lose", false, false},
	} {
		r := Report{Primaries: []Primary{primary(6, 6, nil), c.primary}}
		got := survives(r.weakest(), c.brokers)
		if !strings.Contains(got, c.want) || r.AtRisk() != c.atRisk || r.Refusing() != c.refusing {
			t.Errorf("%q, at risk: %t, refusing: %t; want %q", got, r.AtRisk(), r.Refusing(), c.want)
		}
	}
}
