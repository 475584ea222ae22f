package console

import (
	"testing"
	"time"
)

func TestATableIsListedAgainAfterACommitOrAMinute(t *testing.T) {
	at := time.Unix(1000, 0)
	quick := space{version: 7, at: at, took: time.Millisecond}
	slow := space{version: 7, at: at, took: time.Minute}
	for name, c := range map[string]struct {
		known   space
		version int64
		age     time.Duration
		want    bool
	}{
		"never listed":      {space{}, 0, 0, true},
		"unchanged":         {quick, 7, time.Second, false},
		"after a commit":    {quick, 8, time.Second, true},
		"old":               {quick, 7, 2 * time.Minute, true},
		"slow to list":      {slow, 8, 2 * time.Minute, false},
		"slow and very old": {slow, 7, time.Hour, true},
		"being listed":      {space{running: make(chan struct{})}, 8, time.Hour, false},
	} {
		if got := c.known.isDue(c.version, at.Add(c.age)); got != c.want {
			t.Errorf("%s: due is %v", name, got)
		}
	}
}
