package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/recovery"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/wait"
)

// ErrRestart is sent by Broker.Failed when a Redis that had lost its data can be used again. Nothing that the broker
// has in memory is valid for it, so the caller stops the broker and starts a new one.
var ErrRestart = errors.New("restarting, because the data in Redis was replaced")

const (
	// haltedPoll is how often a halted process checks Redis, and evidencePoll how often it checks the store.
	haltedPoll   = time.Second
	evidencePoll = 5 * time.Second
	// emptyPause is the minimum time between two reactions to an empty Redis, in a process without a store.
	emptyPause = 10 * time.Second
)

// guards keep a process from writing to a Redis that does not hold its installation's data.
type guards struct {
	halt               *redisconn.Halt
	metadata, messages *guardedRedis // the same if one Redis holds both
	emptied            chan struct{} // capacity 1: a process without a store has found an empty Redis
}

// guardedRedis is one Redis and the guard of all connections to it.
type guardedRedis struct {
	*redisconn.Guard
	usedFor  string
	settings config.Redis

	// The result and time of the last search for data to recover.
	evidence  error
	checkedAt time.Time
}

func (b *Broker) newGuards() (*guards, error) {
	g := &guards{halt: redisconn.NewHalt(), emptied: make(chan struct{}, 1)}
	g.metadata = &guardedRedis{
		Guard: redisconn.NewGuard(g.halt, b.cfg.Namespace), usedFor: "metadata", settings: b.cfg.Redis,
	}
	g.messages = g.metadata
	same, err := backend.SameRedis(&b.cfg)
	if !same {
		guard := redisconn.NewGuard(g.halt, b.cfg.Namespace)
		g.messages = &guardedRedis{Guard: guard, usedFor: "messages", settings: b.cfg.Messages}
	}
	return g, err
}

func (g *guards) all() []*guardedRedis {
	if g.messages == g.metadata {
		return []*guardedRedis{g.metadata}
	}
	return []*guardedRedis{g.metadata, g.messages}
}

// armGuard makes a guard expect the installation that a claimed Redis holds now.
func (b *Broker) armGuard(ctx context.Context, g *guards, r *guardedRedis, client rueidis.Client) error {
	ctx, cancel := context.WithTimeout(ctx, r.settings.Timeout)
	defer cancel()
	found, err := metadata.EnsureGeneration(ctx, client, b.cfg.Namespace)
	if err != nil {
		return err
	}
	x := redisconn.Expectation{Installation: found.Installation}
	if b.cfg.Storage.Remote.Path == "" { // nothing could be recovered
		x.OnEmpty = func() { wait.Notify(g.emptied) }
	} else if err := found.MarkShards(ctx, client, b.cfg.Namespace); err != nil {
		b.log.Warn("a Redis shard is unavailable: until its next start, "+
			"this process may miss the loss of a shard's data",
			"error", err)
	} else {
		x.ShardMarkers = found.ShardMarkers
	}
	r.Expect(x)
	return nil
}

// watchGuards reacts to the guards' findings until ctx ends.
func (b *Broker) watchGuards(ctx context.Context, g *guards) {
	for emptied, resume := g.emptied, (<-chan time.Time)(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-g.halt.Done():
			b.awaitRecovery(ctx, g)
			return
		case <-resume:
			emptied = g.emptied
		case <-emptied:
			emptied, resume = nil, time.After(emptyPause)
			b.log.Error("Redis has lost its data, and without " + backend.RemotePathSetting + " there is nothing to recover " +
				"it from: continuing with an empty Redis")
			for _, r := range g.all() {
				expected, _ := r.Expected()
				// the next check repeats it
				_ = r.withClient(ctx, func(ctx context.Context, client rueidis.Client) error {
					return metadata.Reclaim(ctx, client, b.cfg.Namespace, expected.ClusterID, "korvet "+b.opt.Version)
				})
			}
		}
	}
}

// awaitRecovery reports why the process is halted, and asks for a restart once Redis can be used again. Meanwhile
// clients get the retriable errors of a Redis that is unreachable.
func (b *Broker) awaitRecovery(ctx context.Context, g *guards) {
	b.log.Error("Redis does not hold this cluster's data: nothing is written to it any more", "error", g.halt.Err())
	for logged, tick := "", time.Tick(haltedPoll); ; {
		var err error
		for _, r := range g.all() {
			if err == nil {
				err = r.withClient(ctx, func(ctx context.Context, client rueidis.Client) error {
					return b.checkUsable(ctx, r, client)
				})
			}
		}
		if err == nil {
			b.fail(ErrRestart)
			return
		}
		b.state.set(reasonHalted, err.Error())
		if !isTransient(err) && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			b.log.Error("waiting until Redis can be used again", "reason", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// checkUsable returns nil if a halted process may start over on a Redis, and otherwise the reason and its remedy.
func (b *Broker) checkUsable(ctx context.Context, r *guardedRedis, client rueidis.Client) error {
	found, err := metadata.ReadInstallation(ctx, client, b.cfg.Namespace)
	if err != nil {
		return err
	}
	expected, lastSeen := r.Expected()
	switch {
	case found.Recovering:
		return metadata.ErrRecovering
	case found.ClusterID != "" && found.ClusterID != expected.ClusterID:
		// An installation that was created after ours disappeared is its successor, unless ours is still to be
		// recovered.
		if found.Began().After(lastSeen) && (found.Recovered || b.checkNothingToRecover(ctx, r, found) == nil) {
			return nil
		}
		return fmt.Errorf("the Redis for %s belongs to cluster %s, not to %s: "+
			"point its address at the right Redis, or "+
			"restart this process to join that cluster", r.usedFor, found.ClusterID, expected.ClusterID)
	case !found.Incomplete() && found.Generation != "":
		return nil
	}
	if err := b.checkNothingToRecover(ctx, r, found); err != nil {
		return err
	}
	b.log.Error("Redis has lost its data, and the object store has nothing to recover: continuing with an empty Redis")
	return metadata.Reclaim(ctx, client, b.cfg.Namespace, expected.ClusterID, "korvet "+b.opt.Version)
}

// checkNothingToRecover returns an error unless the store is known to hold nothing of the process's installation.
func (b *Broker) checkNothingToRecover(ctx context.Context, r *guardedRedis, found metadata.Installation) error {
	if b.cfg.Storage.Remote.Path == "" {
		return nil
	}
	if r.evidence == nil || time.Since(r.checkedAt) >= evidencePoll {
		problem := "has lost its data"
		if found.ShardLost {
			problem = "has lost the data of a shard"
		}
		expected, _ := r.Expected()
		r.evidence, r.checkedAt = b.checkEvidence(ctx, r.usedFor, problem, expected.ClusterID, recovery.Evidence),
			time.Now()
	}
	return r.evidence
}

// withClient calls use with a new client that no guard checks.
func (r *guardedRedis) withClient(ctx context.Context, use func(context.Context, rueidis.Client) error) error {
	client, err := backend.Client(r.settings)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, r.settings.Timeout+remoteCheckTimeout)
	defer cancel()
	return use(ctx, client)
}

// shutdownTimeout is short for a halted process, which cannot release anything in Redis.
func (b *Broker) shutdownTimeout() time.Duration {
	if p := b.current(); p != nil && p.guards.halt.Err() != nil {
		return min(b.cfg.Broker.ShutdownTimeout, haltedPoll)
	}
	return b.cfg.Broker.ShutdownTimeout
}

// halted returns one line that explains why the process has stopped using Redis, or nil.
func (g *guards) halted() []string {
	err := g.halt.Err()
	if err == nil {
		return nil
	}
	return []string{err.Error() + "; this process resumes by itself after korvet recover, or when the data is back"}
}
