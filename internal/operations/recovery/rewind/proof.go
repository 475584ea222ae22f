package rewind

import (
	"context"
	"log/slog"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// The pause after a comparison that has proven nothing doubles from retryPause up to maxProofPause.
	maxProofPause = time.Minute
	// proofTimeout bounds a comparison, which loads every table.
	proofTimeout = 10 * time.Minute
)

// storeProofLua also works on a full Redis, which accepts any write of a script after a deletion.
const storeProofLua = "redis.call('DEL', KEYS[1]) return redis.call('SET', KEYS[1], ARGV[1])"

// Proof lets a process know without the store that Redis has not gone back in time. It is safe for concurrent use.
//
// Once Redis has been found to hold all that the store knows, its timeline is written into it. The timeline changes
// whenever Redis may have lost writes. So while the written one is still the current one, that finding holds. An old
// snapshot brings an old timeline with it, and proves nothing.
type Proof struct {
	Redis     rueidis.Client // for metadata
	Namespace string
	// Timeline is that of all Redis servers, as the process has last reached them.
	Timeline func(context.Context) (string, error)
	// LogsReachTables reports whether no table has records beyond the end of its log.
	LogsReachTables func(context.Context) (bool, error)
	Log             *slog.Logger
}

func (p *Proof) key() string { return p.Namespace + ":storage:compared" }

// Holds reports whether Redis is known to hold all that the store knows. It is false if Redis does not respond.
func (p *Proof) Holds(ctx context.Context) bool {
	proven, err := p.Redis.Do(ctx, p.Redis.B().Get().Key(p.key()).Build()).ToString()
	if err != nil {
		return false
	}
	current, err := p.Timeline(ctx)
	return err == nil && current == proven
}

// Run renews the proof after each of a watcher's rounds, until ctx ends.
func (p *Proof) Run(ctx context.Context, w *Watcher) {
	var proven *round
	failedPause := retryPause
	for pause := pollInterval; wait.Sleep(ctx, pause); {
		pause = pollInterval
		r := w.settledRound()
		if r == nil || r == proven {
			continue
		}

		renewed, err := p.renew(ctx, func() bool { return w.settledRound() == r })
		if renewed {
			proven = r
			failedPause = retryPause
			continue
		}
		p.Log.Debug("Redis is not yet known to hold all that the tables have", "error", err)
		pause = failedPause
		failedPause = min(2*failedPause, maxProofPause)
	}
}

// renew completes a round's comparison with that of the logs, and stores the proof.
func (p *Proof) renew(ctx context.Context, roundLasts func() bool) (renewed bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	if p.Holds(ctx) {
		return true, nil
	}

	// The timeline is read first. If Redis is replaced during the comparison, what is stored below proves nothing.
	timeline, err := p.Timeline(ctx)
	if err != nil || !roundLasts() {
		return false, err
	}
	whole, err := p.LogsReachTables(ctx)
	if err != nil || !whole {
		return false, err
	}

	store := p.Redis.B().Eval().Script(storeProofLua).Numkeys(1).Key(p.key()).Arg(timeline).Build()
	err = p.Redis.Do(ctx, store).Error()
	return err == nil, err
}
