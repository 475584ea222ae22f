package main

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheTimeWithoutWorkCountsAsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		stop := watchIdle(func() float64 { // One core works for a second, and again from the third second on.
			seconds := time.Since(began).Seconds()
			return min(seconds, 1) + max(seconds-3, 0)
		})

		time.Sleep(4*time.Second + idleStep/2)
		if idle := stop(); idle != 2*time.Second {
			t.Errorf("idle for %v, want 2s", idle)
		}
	})
}
