package wait

import (
	"slices"
	"testing"
	"time"
)

func TestPausesDoubleUpToTheirLimit(t *testing.T) {
	for _, c := range []struct {
		backoff Backoff
		want    []time.Duration
	}{
		{Backoff{First: 10, Max: 50}, []time.Duration{10, 20, 40, 50, 50}},
		{Backoff{First: 10, Max: 5}, []time.Duration{10, 10}},
		{Backoff{First: 10}, []time.Duration{10, 10}},
	} {
		for range 2 {
			var got []time.Duration
			for range c.want {
				got = append(got, c.backoff.Next())
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%+v: pauses %v, want %v", c.backoff, got, c.want)
			}
			c.backoff.Reset()
		}
	}
}
