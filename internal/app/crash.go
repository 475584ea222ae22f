package app

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/crash"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

const (
	// jointStopWindow is how long before a broker's stop its Redis may have gone for both to count as one shutdown.
	jointStopWindow = 10 * time.Second
	// stopMarkLimit is how long a stopping broker waits for the servers with its records to respond.
	stopMarkLimit = 2 * time.Second
)

func (p *parts) newCrashDetector() *crash.Detector {
	d := &crash.Detector{
		Cluster: p.store.Cluster, Redis: []crash.Redis{crashRedis(p.cfg.Redis, p.redis)},
		Journal:          p.startJournal(),
		StoppedWithRedis: p.owner.stoppedWithRedis, Record: p.recordCrash,
		RejoinGroups: func(ctx context.Context) error {
			return groupcoord.RequireRejoin(ctx, p.redis, p.cfg.Namespace, p.cfg.Redis.Timeout)
		},
		Timeout: p.cfg.Redis.Timeout, Log: p.log,
	}
	if p.messages != nil || p.cfg.Redis.Cluster {
		d.StopMarks = crash.NewStopMarks(p.recordsClient(), p.cfg.Namespace, p.cfg.Messages.Cluster)
	}
	if p.cfg.Redis.Peers.Enabled() && p.member == nil { // The members report their cluster's losses.
		d.Redis = nil
	} else if p.messages != nil {
		d.Redis = append(d.Redis, crashRedis(p.cfg.Messages, p.messages))
	}
	return d
}

// startJournal names a file beside the lock file. A restored backup and a copy at another address share that lock file,
// but lack this Redis's later starts for good reason, so each gets a journal of its own.
func (p *parts) startJournal() crash.Journal {
	korvetRunsRedis := p.cfg.Redis.Child || p.cfg.Redis.Peers.Enabled()
	needed := !korvetRunsRedis || p.messages != nil
	if !needed || p.owner == nil {
		return ""
	}

	installation, _ := p.guards.metadata.Expected()
	origin := sha256.Sum256(fmt.Appendln(nil, installation.Generation, p.cfg.Redis.Name(), p.cfg.Messages.Name()))
	return crash.Journal(fmt.Sprintf("%s.%.8x.starts", p.owner.file.Name(), origin))
}

func crashRedis(settings config.Redis, client rueidis.Client) crash.Redis {
	if settings.Managed == nil {
		return crash.External{Client: client, WaitAOF: settings.WaitAOF}
	}
	return crash.Managed(func() string {
		timeline, _ := settings.Managed.Timeline(context.Background()) // A child or member answers without a request.
		return timeline
	})
}

// checkPredecessor runs before this broker's registration replaces that of its previous process.
func (p *parts) checkPredecessor(ctx context.Context) {
	// Another broker cannot know of a shutdown with Redis, and may have reported it. After an error, that report stays.
	if stop, _ := p.store.Cluster.Predecessor(); p.owner.stoppedWithRedis(stop.Node) {
		_ = metadata.AcknowledgeLosses(ctx, p.redis, p.cfg.Namespace, []metadata.Loss{{ID: crash.LossID(stop.Node)}})
	}

	err := p.crashes.CheckPredecessor(ctx)
	if err != nil && ctx.Err() == nil {
		p.log.Warn("cannot check yet whether Redis has lost what this broker wrote before its start", "error", err)
	}
}

// recordCrash implements crash.Detector.Record. In a replicated cluster the loss is that of an election, which the crash
// gives its beginning.
func (p *parts) recordCrash(ctx context.Context, loss metadata.Loss) error {
	if p.member != nil {
		return p.store.RecordLossyElection(ctx, p.member.Status().LossEpoch, loss.SinceMs)
	}

	p.log.Error("acknowledged writes may be lost: korvet doctor reports this until you acknowledge it",
		"loss", durability.Describe(loss))
	p.metrics.Storage.PossibleLoss(time.UnixMilli(loss.TimeMs))
	err := p.store.RecordLoss(ctx, loss)
	if errors.Is(err, redisconn.ErrNotDurable) { // It precedes the removal of its trace, so no failover loses both.
		return nil
	}
	return err
}

// markStop writes a stopping broker's marks, and keeps it registered if a server with records is down. That server may
// return without the broker's last writes, and the one with the registration would know nothing of it.
func (p *parts) markStop(ctx context.Context) {
	if p.crashes.OneServer() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, stopMarkLimit)
	defer cancel()
	err := p.crashes.StopMarks.Write(ctx, p.store.Cluster.Self())
	if err != nil {
		p.store.Cluster.StayRegistered(err)
	}
}

// leave removes this broker's registration. A machine that shuts down can stop Redis first, and the registration would
// then pass for the trace of a crash. That Redis has closed its connections, whereas one without power is silent.
func (p *parts) leave(ctx context.Context, stopBegan time.Time) {
	err := p.store.Cluster.Leave(ctx)
	if err == nil {
		return
	}
	p.log.Warn("stopping: other brokers were not notified", "error", err)

	heartbeat, age := p.store.Cluster.LastHeartbeat()
	stoppedTogether := p.crashes.OneServer() && age-time.Since(stopBegan) < jointStopWindow
	if stoppedTogether && !redisconn.AnySilent(p.redis) {
		p.owner.noteStopWithRedis(heartbeat)
	}
}
