package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/storage/tornwrite"
	"github.com/korvet-io/korvet/internal/util/wait"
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
	*process
	lossCheck          *lossCheck
	sweeper            tornwrite.Sweeper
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

func newGuards(p *process, check *lossCheck, losses *lossRecorder) (*guards, error) {
	g := &guards{process: p, lossCheck: check, halt: redisconn.NewHalt(), emptied: make(chan struct{}, 1)}
	g.sweeper = tornwrite.Sweeper{
		Namespace: p.cfg.Namespace, Log: p.log.With(componentKey, "redisstream"), OnDamage: losses.partitionDamaged,
	}
	g.metadata = &guardedRedis{
		Guard: redisconn.NewGuard(g.halt, p.cfg.Namespace), usedFor: "metadata", settings: p.cfg.Redis,
	}
	g.messages = g.metadata
	same, err := backend.SameRedis(&p.cfg)
	if !same {
		guard := redisconn.NewGuard(g.halt, p.cfg.Namespace)
		g.messages = &guardedRedis{Guard: guard, usedFor: "messages", settings: p.cfg.Messages}
	}
	return g, err
}

func (g *guards) all() []*guardedRedis {
	if g.messages == g.metadata {
		return []*guardedRedis{g.metadata}
	}
	return []*guardedRedis{g.metadata, g.messages}
}

// arm makes a guard expect the installation that a claimed Redis holds now.
func (g *guards) arm(ctx context.Context, r *guardedRedis, client rueidis.Client) error {
	ctx, cancel := context.WithTimeout(ctx, r.settings.Timeout)
	defer cancel()
	found, err := metadata.EnsureGeneration(ctx, client, g.cfg.Namespace)
	if err != nil {
		return err
	}
	x := redisconn.Expectation{Installation: found.Installation, Prepare: g.sweeper.Sweep}
	if g.cfg.Storage.Remote.Path == "" { // nothing could be recovered
		x.OnEmpty = func() { wait.Notify(g.emptied) }
	} else if err := found.MarkShards(ctx, client, g.cfg.Namespace); err != nil {
		g.log.Warn("a Redis shard is unavailable: until its next start, "+
			"this process may miss the loss of a shard's data",
			"error", err)
	} else {
		x.ShardMarkers = found.ShardMarkers
	}
	r.Expect(x)
	return nil
}

// awaitSweep keeps a starting process from becoming ready while a restarted Redis is being swept. After a failure, the
// connections for records keep trying, and refuse work until the sweep has succeeded.
func (g *guards) awaitSweep(ctx context.Context, client rueidis.Client) {
	err := redisconn.Prepare(ctx, client)
	if err != nil && ctx.Err() == nil {
		g.log.Warn("records are not served until Redis has been checked for torn writes", "error", err)
	}
}

// watch reacts to the guards' findings until ctx ends.
func (g *guards) watch(ctx context.Context) {
	for emptied, resume := g.emptied, (<-chan time.Time)(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-g.halt.Done():
			g.awaitRecovery(ctx)
			return
		case <-resume:
			emptied = g.emptied
		case <-emptied:
			emptied, resume = nil, time.After(emptyPause)
			g.log.Error("Redis has lost its data, and without " + backend.RemotePathSetting + " there is nothing " +
				"to recover it from: continuing with an empty Redis")
			g.lossCheck.warnOfSnapshot(ctx, g.log)
			for _, r := range g.all() {
				expected, _ := r.Expected()
				// the next check repeats it
				_ = r.withClient(ctx, func(ctx context.Context, client rueidis.Client) error {
					return metadata.Reclaim(ctx, client, g.cfg.Namespace, expected.ClusterID, g.createdBy())
				})
			}
		}
	}
}

// awaitRecovery reports why the process is halted, and asks for a restart once Redis can be used again. Meanwhile
// clients get the retriable errors of a Redis that is unreachable.
func (g *guards) awaitRecovery(ctx context.Context) {
	g.log.Error("Redis does not hold this cluster's data: nothing is written to it any more", "error", g.halt.Err())
	g.lossCheck.warnOfSnapshot(ctx, g.log)

	for logged, tick := "", time.Tick(haltedPoll); ; {
		var err error
		for _, r := range g.all() {
			if err == nil {
				err = r.withClient(ctx, func(ctx context.Context, client rueidis.Client) error {
					return g.checkUsable(ctx, r, client)
				})
			}
		}
		if err == nil {
			g.fail(ErrRestart)
			return
		}
		g.state.set(reasonHalted, err.Error())
		if !isTransient(err) && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			g.log.Error("waiting until Redis can be used again", "reason", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// checkUsable returns nil if a halted process may start over on a Redis, and otherwise the reason and its remedy.
func (g *guards) checkUsable(ctx context.Context, r *guardedRedis, client rueidis.Client) error {
	found, err := metadata.ReadInstallation(ctx, client, g.cfg.Namespace)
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
		if found.Began().After(lastSeen) && (found.Recovered || g.checkNothingToRecover(ctx, r, found) == nil) {
			return nil
		}
		return fmt.Errorf("the Redis for %s belongs to cluster %s, not to %s: "+
			"point its address at the right Redis, or "+
			"restart this process to join that cluster", r.usedFor, found.ClusterID, expected.ClusterID)
	case !found.Incomplete() && found.Generation != "":
		return nil
	}
	if err := g.checkNothingToRecover(ctx, r, found); err != nil {
		return err
	}
	g.log.Error("Redis has lost its data, and the object store has nothing to recover: continuing with an empty Redis")
	return metadata.Reclaim(ctx, client, g.cfg.Namespace, expected.ClusterID, g.createdBy())
}

// checkNothingToRecover returns an error unless the store is known to hold nothing of the process's installation.
func (g *guards) checkNothingToRecover(ctx context.Context, r *guardedRedis, found metadata.Installation) error {
	if g.cfg.Storage.Remote.Path == "" {
		return nil
	}
	if r.evidence == nil || time.Since(r.checkedAt) >= evidencePoll {
		problem := "has lost its data"
		if found.ShardLost {
			problem = "has lost the data of a shard"
		}
		expected, _ := r.Expected()
		r.evidence = g.lossCheck.checkEvidence(ctx, r.usedFor, problem, expected.ClusterID, recovery.Evidence)
		r.checkedAt = time.Now()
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

// halted returns one line that explains why the process has stopped using Redis, or nil.
func (g *guards) halted() []string {
	err := g.halt.Err()
	if err == nil {
		return nil
	}
	return []string{err.Error() + "; this process resumes by itself after korvet recover, or when the data is back"}
}

// checkMessages checks a Redis that holds messages only, and claims its namespace for the cluster.
func (g *guards) checkMessages(ctx context.Context, cluster string) error {
	if g.messages == g.metadata {
		return nil
	}
	client, err := backend.Client(g.cfg.Messages)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := metadata.CheckServer(ctx, client, g.cfg.Namespace, "messages",
		g.log.With(componentKey, "metadata")); err != nil {
		return err
	}
	if err := g.refuseVolatile(ctx, g.cfg.Messages, client); err != nil {
		return err
	}
	if err := g.lossCheck.checkAtStart(ctx, client, "messages"); err != nil {
		return err
	}
	if err := metadata.ClaimMessages(ctx, client, g.cfg.Namespace, cluster, g.createdBy()); err != nil {
		return err
	}
	return g.arm(ctx, g.messages, client)
}
