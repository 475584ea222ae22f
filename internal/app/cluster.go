package app

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// followPlacement releases partitions as brokers join and topics are deleted, until ctx ends. That visits every open
// partition, so without a change it only runs once a minute, for those that were busy.
func (p *parts) followPlacement(ctx context.Context) {
	generation, topics := p.store.Cluster.MembershipGeneration(), p.store.Topics.All()
	for retry := time.Tick(time.Minute); ; {
		select {
		case <-p.store.Cluster.Changes():
			if now := p.store.Cluster.MembershipGeneration(); now != generation {
				generation = now
				p.logs.RecheckLeadership()
			} else if slices.Equal(topics, p.store.Topics.All()) {
				continue
			}
		case <-retry:
		case <-ctx.Done():
			return
		}
		topics = p.store.Topics.All()
		p.logs.Rebalance()
	}
}

// watchClock compares Redis's clock with the broker's once per heartbeat interval, until ctx ends.
func (p *parts) watchClock(ctx context.Context) {
	var last redisio.ClockStatus
	for tick := time.Tick(p.cfg.Broker.HeartbeatInterval); ; {
		if now, err := p.localStore.CheckClock(ctx); err == nil { // the client reports outages
			p.metrics.Clock.RedisClock(now.Skew, now.Ignored)
			logClockChange(p.log, last, now)
			last = now
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func logClockChange(log *slog.Logger, before, now redisio.ClockStatus) {
	switch {
	case now.Ignored != 0 && before.Ignored == 0:
		log.Error("Redis's clock jumped; appends and retention ignore the jump. "+
			"Correct the clock before restarting a broker",
			"jump", now.Ignored.Round(time.Second))
	case now.Ignored == 0 && before.Ignored != 0:
		log.Info("following Redis's clock again")
	case now.Skew.Abs() > redisio.ClockTolerance && before.Skew.Abs() <= redisio.ClockTolerance:
		log.Warn("Redis's clock differs from this machine's; appends and retention follow Redis's",
			"skew", now.Skew.Round(time.Second))
	}
}
