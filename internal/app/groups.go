package app

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// loadParallel is how many groups are read from Redis at a time when the broker starts.
const loadParallel = 64

func coordinatorSettings(all *config.Config) groupcoord.Settings {
	c := &all.Groups
	return groupcoord.Settings{
		Group: group.Settings{
			MinSession:         c.MinSession,
			MaxSession:         c.MaxSession,
			InitialDelay:       c.RebalanceDelay,
			MaxSize:            c.MaxSize,
			ConsumerSession:    c.ConsumerSession,
			ConsumerHeartbeat:  c.ConsumerHeartbeat,
			AssignmentInterval: c.AssignmentInterval,
			ConsumerMaxSize:    c.MaxSize,
			Assignors:          strings.Split(strings.ReplaceAll(c.Assignors, " ", ""), ","),
			Migration:          group.Migration(c.Migration),
			ShareSession:       all.Share.Session,
			ShareHeartbeat:     all.Share.Heartbeat,
			ShareMaxSize:       all.Share.MaxSize,
			Streams:            streamsSettings(&all.Streams, c.MaxSize),
			NewID:              func() string { return uuid.Must(uuid.NewRandomFromReader(rand.Reader)).String() },
		},
		Retention:     time.Duration(c.OffsetsRetentionMinutes) * time.Minute,
		CheckInterval: 10 * time.Minute,
		CommitTimeout: 5 * time.Second,
		MirrorEvery:   c.NativeInterval,
		LoadParallel:  loadParallel,
	}
}

func streamsSettings(c *config.Streams, maxSize int) group.StreamsSettings {
	return group.StreamsSettings{
		Session:            c.Session,
		Heartbeat:          c.Heartbeat,
		InitialDelay:       c.InitialDelay,
		AssignmentInterval: c.AssignmentInterval,
		MaxSize:            maxSize,
		Rules:              streams.Rules{Standbys: c.Standbys, Tags: streams.ParseTags(c.Tags)},
	}
}

// openGroups creates the group coordinator. It sends no request to Redis.
func (k *kafkaRole) openGroups() {
	p := k.parts
	self := p.store.Cluster.Self()
	log := p.log.With(componentKey, "coordinator")
	store := groupcoord.NewRedisStore(p.redis, p.cfg.Namespace, fmt.Sprintf("%d/%s", self.ID, self.BootID),
		p.cfg.Redis.Timeout)
	store.Log = log
	k.groups = groupcoord.New(coordinatorSettings(&p.cfg), groupcoord.Dependencies{
		Store:    p.awaitingCatchUp(store),
		Cluster:  &groupCluster{Cluster: p.store.Cluster, Topics: p.store.Topics},
		Own:      groupOverrides(p.store),
		Server:   func() string { return redisconn.Servers(p.redis) },
		Mirror:   nativeGroups{p.logs},
		Observer: groupObserver{p.metrics.Groups, p.refusals, p.activity},
		Log:      log,
		Now:      time.Now,
	})
}

// groupCluster gives the group coordinator access to the brokers and topics.
type groupCluster struct {
	*metadata.Cluster
	*metadata.Topics
	images groupcoord.Images
}

func (g *groupCluster) Coordinator(name string) (int32, bool) {
	return metadata.GroupCoordinator(g.Nodes(), name)
}

func (g *groupCluster) Self() int32 { return g.Cluster.Self().ID }

func (g *groupCluster) Image() group.Image { return g.images.Of(g.All()) }

// groupObserver forwards the group coordinator's events to the metrics and the backup.
type groupObserver struct {
	*metrics.Groups
	refusals *refusals
	activity *activity.Reporter
}

func (o groupObserver) Stored(err error) {
	o.refusals.note(err)
	o.activity.Touch(recoveryfile.GroupActivity)
}

// nativeGroups mirrors commits to Redis stream groups.
type nativeGroups struct{ logs *partition.Manager }

func (n nativeGroups) Show(ctx context.Context, name string, o groupcoord.Offset) error {
	return n.logs.Mirror(ctx, refOf(o), name, o.Offset)
}

func (n nativeGroups) Hide(ctx context.Context, name string, o groupcoord.Offset) error {
	return n.logs.Unmirror(ctx, refOf(o), name)
}

func refOf(o groupcoord.Offset) partition.Ref {
	return partition.Ref{Topic: o.Topic, ID: o.TopicID, Partition: o.Partition}
}
