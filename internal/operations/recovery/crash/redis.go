package crash

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Redis is the Redis for metadata or the one for records. Its methods are safe for concurrent use.
type Redis interface {
	// Run names the period in which Redis has kept every write. The name has no spaces.
	Run() string
	// MayHaveLost reports whether Redis may lack writes that followed a heartbeat, given that heartbeat's Run and time.
	MayHaveLost(ctx context.Context, run string, heartbeat time.Time) (bool, error)
}

// Managed is a Redis that korvet runs. The function returns a name that changes exactly when writes may have been lost.
type Managed func() string

// Run implements Redis.
func (name Managed) Run() string { return shorten(name()) }

// MayHaveLost implements Redis.
func (name Managed) MayHaveLost(_ context.Context, run string, _ time.Time) (bool, error) {
	return name.Run() != run, nil
}

// External is a Redis that korvet does not run. Nothing shows why such a server has stopped, so every restart counts,
// unless the server syncs before it acknowledges.
type External struct {
	Client  rueidis.Client
	WaitAOF bool
}

// Run implements Redis.
func (e External) Run() string { return shorten(redisconn.Servers(e.Client)) }

// MayHaveLost implements Redis.
func (e External) MayHaveLost(ctx context.Context, run string, heartbeat time.Time) (bool, error) {
	if e.WaitAOF {
		return false, nil
	}

	// Every primary is asked before Run is compared, because Run describes the servers that were last reached.
	mayHaveLost := false
	err := redisconn.EachPrimary(e.Client, func(primary rueidis.Client) error {
		info, err := primary.Do(ctx, primary.B().Info().Section("server").Build()).ToString()
		if err != nil && !redisconn.Unsupported(err) {
			return fmt.Errorf("read the uptime: %w", err)
		}
		if mayHaveStartedAfter(info, heartbeat) && !syncsEveryWrite(ctx, primary) {
			mayHaveLost = true
		}
		return nil
	})
	return mayHaveLost && e.Run() != run, err
}

// mayHaveStartedAfter tells a restarted server from a promoted replica, which has the writes that it has confirmed.
func mayHaveStartedAfter(info string, heartbeat time.Time) bool {
	if redisconn.InfoField(info, "uptime_in_seconds") == "" { // The provider hides restarts.
		return false
	}
	now := time.Now()
	if micros := redisconn.InfoNumber(info, "server_time_usec"); micros > 0 {
		now = time.UnixMicro(micros)
	}

	// The uptime is a difference of whole seconds. A machine without a battery boots with a clock that is behind.
	latestStart := time.Unix(now.Unix()-redisconn.InfoNumber(info, "uptime_in_seconds")+1, 0)
	return latestStart.After(heartbeat) || now.Before(heartbeat)
}

// syncsEveryWrite is false if the server hides its settings.
func syncsEveryWrite(ctx context.Context, server rueidis.Client) bool {
	settings, _ := server.Do(ctx, server.B().ConfigGet().Parameter("*append*").Build()).AsStrMap()
	syncs := settings["appendonly"] == "yes" && settings["appendfsync"] == "always"
	return syncs && settings["no-appendfsync-on-rewrite"] == "no"
}

func shorten(name string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(name))) }
