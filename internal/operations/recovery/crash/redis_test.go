package crash

import (
	"testing"
	"time"
)

func TestARestartIsToldFromAPromotion(t *testing.T) {
	heartbeat := time.UnixMilli(1_000_500)
	for name, c := range map[string]struct {
		info string
		want bool
	}{
		"a later start":                     {"server_time_usec:1060000000\nuptime_in_seconds:5", true},
		"a start in the heartbeat's second": {"server_time_usec:1060900000\nuptime_in_seconds:60", true},
		"a replica that was running":        {"server_time_usec:1060900000\nuptime_in_seconds:61", false},
		"a boot with the clock set back":    {"server_time_usec:20000000\nuptime_in_seconds:5", true},
		"a hidden uptime":                   {"redis_version:7.2.0", false},
	} {
		if got := mayHaveStartedAfter(c.info, heartbeat); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
