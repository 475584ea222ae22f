package redisproc

import (
	"testing"
	"time"
)

func TestALongOutageIsRetriedOftenAndLoggedOnceAMinute(t *testing.T) {
	var o outage
	lines := 0
	for now := time.Unix(0, 0); now.Unix() < 600; {
		pause, logged := o.fail(now)
		if pause < time.Second || pause > 5*time.Second {
			t.Fatalf("a pause of %v", pause)
		}
		if logged {
			lines++
		}
		now = now.Add(pause)
	}

	if lines != 11 {
		t.Errorf("%d lines in ten minutes, want 11", lines)
	}
}
