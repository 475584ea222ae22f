package app

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/backup"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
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
			ConsumerMaxSize:    c.ConsumerMaxSize,
			Assignors:          strings.Split(strings.ReplaceAll(c.Assignors, " ", ""), ","),
			Migration:          group.Migration(c.Migration),
			ShareSession:       all.Share.Session,
			ShareHeartbeat:     all.Share.Heartbeat,
			ShareMaxSize:       all.Share.MaxSize,
			NewID:              func() string { return uuid.Must(uuid.NewRandomFromReader(rand.Reader)).String() },
		},
		Retention:     time.Duration(c.OffsetsRetentionMinutes) * time.Minute,
		CheckInterval: c.OffsetsCheckInterval,
		CommitTimeout: c.OffsetsCommitTimeout,
		MirrorEvery:   c.NativeInterval,
		LoadParallel:  loadParallel,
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
		Observer: groupObserver{p.metrics, p.refusals, p.activity},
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
	*metrics.Metrics
	refusals *refusals
	activity *activity.Reporter
}

func (o groupObserver) Stored(err error) {
	o.refusals.note(err)
	o.activity.Touch(backup.GroupActivity)
}

// boundsWait is how long a scrape waits for Redis to report the ends of logs.
const boundsWait = time.Second

// knownGroups lists the groups with their lag, for metrics.
func (k *kafkaRole) knownGroups() []metrics.Group {
	ctx, cancel := context.WithTimeout(context.Background(), boundsWait)
	defer cancel()
	bounds := k.logBounds(ctx)
	var list []metrics.Group
	k.groups.Known(func(name string, state group.State, members int, offsets []groupcoord.Offset) {
		g := metrics.Group{Name: name, State: string(state), Members: members}
		for _, o := range k.withUncommitted(offsets) {
			log := bounds(refOf(o))
			g.Offsets = append(g.Offsets, metrics.GroupOffset{
				Topic: o.Topic, Partition: o.Partition, Offset: o.Offset, LogStart: log.LogStart, LogEnd: log.LogEnd,
			})
		}
		list = append(list, g)
	})
	k.addShareOffsets(ctx, list)
	return list
}

// withUncommitted adds the other partitions of the committed topics, at offset -1, since their records are lag too.
func (k *kafkaRole) withUncommitted(committed []groupcoord.Offset) []groupcoord.Offset {
	p := k.parts
	known, topics := map[partition.Ref]bool{}, map[string]uuid.UUID{}
	for _, o := range committed {
		known[partition.Ref{Topic: o.Topic, Partition: o.Partition}] = true
		topics[o.Topic] = o.TopicID
	}
	all := slices.Clip(committed)
	for name, id := range topics {
		t := topicNamed(p.store, name)
		if t == nil || t.ID != id {
			continue
		}
		for index := range t.Partitions {
			if !known[partition.Ref{Topic: name, Partition: index}] {
				place := groupcoord.TopicPartition{Topic: name, Partition: index}
				all = append(all, groupcoord.Offset{TopicPartition: place, TopicID: id, Offset: -1})
			}
		}
	}
	return all
}

// logBounds reads the bounds of every log of the topics that this broker's groups have committed to, and returns a
// lookup whose LogEnd is -1 where they are unknown. It queries Redis even for partitions led here, because retention
// moves their start without notice. The cached bounds are the fallback.
func (k *kafkaRole) logBounds(ctx context.Context) func(partition.Ref) partition.Bounds {
	p := k.parts
	known := map[partition.Ref]partition.Bounds{}
	p.logs.EachKnownBounds(func(ref partition.Ref, b partition.Bounds) { known[ref] = b })
	refs := map[partition.Ref]bool{}
	k.groups.Known(func(_ string, _ group.State, _ int, offsets []groupcoord.Offset) {
		for _, o := range k.withUncommitted(offsets) {
			refs[refOf(o)] = true
		}
	})
	maps.Copy(known, p.logs.StoredBounds(ctx, slices.Collect(maps.Keys(refs))))
	return func(ref partition.Ref) partition.Bounds {
		if b, ok := known[ref]; ok {
			return b
		}
		return partition.Bounds{LogEnd: -1}
	}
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
