package app

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/deadletter"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/dispatch"
	"github.com/korvet-io/korvet/internal/share/offsets"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// shareParts holds the components of share groups.
type shareParts struct {
	dispatch    *dispatch.Manager
	offsets     *offsets.Admin
	deadLetters *deadLetterRouter
}

// openShareGroups creates what serves share groups. It uses k.handler, which must be set before it runs.
func (k *kafkaRole) openShareGroups() api.ShareGroups {
	p := k.parts
	c := &p.cfg.Share
	s := &k.shares
	log := p.log.With(componentKey, "coordinator")
	s.deadLetters = &deadLetterRouter{kafka: k, store: p.store, autoCreate: c.CreateDeadLetter}
	s.deadLetters.peers = mailbox.New[deadLetterRequest, deadLetterResponse](p.redis,
		deadLetterMailboxPrefix(p.cfg.Namespace), p.store.Cluster.Self().ID, log)
	writer := &deadletter.Writer{
		Prefix: c.DeadLetterPrefix, Logs: p.logs, Find: s.deadLetters.find, Append: s.deadLetters.append,
	}
	defaults := share.Config{Rules: delivery.Rules{
		LockDuration: c.LockDuration, DeliveryLimit: int16(c.DeliveryLimit), MaxLocks: int64(c.RecordLocks),
		Renewable: true,
	}}
	s.dispatch = dispatch.New(c.MaxSessions, dispatch.Dependencies{
		Logs: p.logs, Store: p.shareStore, DeadLetters: writer.Write,
		Observer: shareObserver{p.metrics.Shares, p.activity}, Log: log,
		Config: func(name string) share.Config {
			return defaults.With(p.store.Configs.Config(metadata.GroupConfigs, name))
		},
		Topics: groupcoord.NewRedisStore(p.redis, p.cfg.Namespace, "", p.cfg.Redis.Timeout).ShareTopics,
	})
	s.offsets = &offsets.Admin{
		Groups: k.groups, Store: p.shareStore, Topic: p.store.Topics.TopicByID, Bounds: p.logs.StoredBounds,
	}
	return api.ShareGroups{
		Heartbeat: k.groups.ShareHeartbeat, Dispatch: s.dispatch, Offsets: s.offsets,
	}
}

// groupAdmin is the group coordinator, except that it deletes a share group with its state in the partitions.
type groupAdmin struct {
	api.GroupAdmin
	shares *shareParts
}

func (g groupAdmin) Delete(ctx context.Context, name string) error {
	return g.shares.offsets.Delete(ctx, name)
}

// shareObserver forwards the events of share groups to the metrics and the backup.
type shareObserver struct {
	*metrics.Shares
	activity *activity.Reporter
}

func (o shareObserver) ShareStored(took time.Duration, err error) {
	o.Shares.ShareStored(took, err)
	o.activity.Touch(recoveryfile.GroupActivity)
}

// addShareOffsets adds their progress to the share groups in a list for metrics.
func (k *kafkaRole) addShareOffsets(ctx context.Context, list []metrics.Group) {
	all, _ := k.groups.List(ctx) // while groups are loading, a scrape lacks their offsets
	for _, d := range all {
		i, found := slices.BinarySearchFunc(list, d.ID, func(g metrics.Group, name string) int {
			return strings.Compare(g.Name, name)
		})
		if d.Type != group.Share || !found {
			continue
		}
		refs, _ := k.shares.offsets.Partitions(ctx, d.ShareTopics) // likewise while Redis is unavailable
		for _, o := range k.shares.offsets.Progress(ctx, &d, refs) {
			if o.Start >= 0 {
				list[i].Shares = append(list[i].Shares, metrics.ShareOffset{
					Topic: o.Topic, Partition: o.Partition, Start: o.Start, Lag: o.Lag, InFlight: o.InFlight,
					Redeliveries: o.Redeliveries,
				})
			}
		}
	}
}

// openShareStore opens the state of share groups, and for that the Redis for messages if it is a separate one.
func (p *parts) openShareStore() (err error) {
	client := p.redis
	if p.guards.messages != p.guards.metadata {
		guarded := func(o *redisconn.Options) { o.Guard = p.guards.messages.Guard }
		client, err = backend.AdjustedClient(p.cfg.Messages, guarded)
		if err != nil {
			return backend.MessagesError(err)
		}
		p.messages = client
	}
	p.shareStore = sharestore.New(client, p.cfg.Namespace, ownerName(p.store.Cluster.Self()), p.cfg.Messages.Timeout)
	return nil
}
