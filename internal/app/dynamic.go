package app

import (
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/metadata"
)

// applyDynamicSettings applies the broker settings that can change at run time. Package metadata applies the dynamic
// defaults of topic settings.
func (p *parts) applyDynamicSettings() {
	all := p.store.Configs.Config(metadata.BrokerConfigs, metadata.AllBrokers)
	var own map[string]string
	if p.kafka != nil {
		own = p.store.Configs.Config(metadata.BrokerConfigs, strconv.Itoa(int(p.store.Cluster.Self().ID)))
	}
	c := p.cfg.Overlay(all, own)
	p.effective.Store(c)
	if p.kafka != nil {
		p.kafka.server.SetMaxConnections(c.Broker.MaxConnections, c.Broker.MaxConnectionsPerIP)
	}
	p.logs.SetProducerExpiry(c.Broker.ProducerIDExpiration)
	p.logs.SetRemoteWaits(c.Storage.Remote.FetchMaxWait, c.Storage.Remote.ListTimeout)
	if p.reader != nil {
		p.reader.SetIndexBytes(int64(c.Storage.Remote.IndexCache))
	}
}

// groupOverrides returns a function that applies a group's dynamic settings on top of the broker's defaults.
func groupOverrides(store *metadata.Store) func(string, *group.Settings) *group.Settings {
	return func(name string, all *group.Settings) *group.Settings {
		own := store.Configs.Config(metadata.GroupConfigs, name)
		if len(own) == 0 {
			return all
		}
		s := *all
		for setting, field := range map[string]*time.Duration{
			"consumer.session.timeout.ms":     &s.ConsumerSession,
			"consumer.heartbeat.interval.ms":  &s.ConsumerHeartbeat,
			"consumer.assignment.interval.ms": &s.AssignmentInterval,
			"share.session.timeout.ms":        &s.ShareSession,
			"share.heartbeat.interval.ms":     &s.ShareHeartbeat,

			"streams.session.timeout.ms":         &s.Streams.Session,
			"streams.heartbeat.interval.ms":      &s.Streams.Heartbeat,
			"streams.assignment.interval.ms":     &s.Streams.AssignmentInterval,
			"streams.initial.rebalance.delay.ms": &s.Streams.InitialDelay,
		} {
			if ms, err := strconv.ParseInt(own[setting], 10, 32); err == nil {
				*field = time.Duration(ms) * time.Millisecond
			}
		}

		if standbys, err := strconv.Atoi(own["streams.num.standby.replicas"]); err == nil {
			s.Streams.Standbys = standbys
		}
		if tags, set := own["streams.rack.aware.assignment.tags"]; set {
			s.Streams.Tags = streams.ParseTags(tags)
		}
		return &s
	}
}
