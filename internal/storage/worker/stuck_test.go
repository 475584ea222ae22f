package worker

import (
	"testing"
	"time"
)

func TestStuckStateEndsOnlyWithHeadroomOrAfterAMinute(t *testing.T) {
	type reading struct {
		after       time.Duration
		used, limit int64 // MiB
		exhausted   bool
		changed     bool
	}
	full := reading{0, 901, 1000, true, true}
	for name, readings := range map[string][]reading{
		"above and below in turn": {
			full, {time.Second, 899, 1000, false, false}, {time.Second, 901, 1000, true, false},
			{59 * time.Second, 890, 1000, true, false},
			{time.Second, 902, 1000, true, false}, {59 * time.Second, 899, 1000, false, false},
			{time.Second, 899, 1000, false, true},
			{time.Second, 899, 1000, false, false}, full,
		},
		"headroom": {full, {time.Second, 851, 1000, false, false}, {time.Second, 850, 1000, false, true},
			full},
		"a larger limit":      {full, {time.Second, 901, 2000, false, true}},
		"no limit any more":   {full, {time.Second, 901, 0, false, true}},
		"memory can be freed": {{0, 901, 1000, false, false}, {time.Second, 800, 1000, false, false}},
		"memory can be freed, then not, then again": {
			{0, 901, 1000, false, false}, full, {time.Second, 901, 1000, false, false},
			{time.Second, 800, 1000, false, true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var f stuckState
			now := time.Unix(1_700_000_000, 0)
			for i, l := range readings {
				now = now.Add(l.after)
				if changed := f.update(now, l.used<<20, l.limit<<20, l.exhausted); changed != l.changed {
					t.Errorf("reading %d: changed %v, want %v", i+1, changed, l.changed)
				}
			}
		})
	}
}
