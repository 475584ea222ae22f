package recoveryfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

const (
	// hashPoll is how often the hashes that no heartbeat covers are compared with Redis.
	hashPoll = 3 * time.Second
	// groupsAtOnce is how many groups are read concurrently, on the connection that commits use too.
	groupsAtOnce = 8
)

// GroupActivity stands for all consumer groups in the brokers' activity reports. No topic has its id.
var GroupActivity = partition.Ref{}

// Metadata is a process's cache of topics and settings, which its heartbeat keeps current.
type Metadata interface {
	All() []*metadata.Topic
	RefreshTopics(ctx context.Context) error
	ConfigsRevision() string
}

// Groups reads committed offsets without claiming their groups.
type Groups interface {
	Names(ctx context.Context) ([]string, error)
	Committed(ctx context.Context, name string) ([]groupcoord.Offset, groupcoord.Writers, error)
	ShareTopics(ctx context.Context, name string) (map[uuid.UUID]int32, error)
}

// Sources is where the state is read. One goroutine at a time uses it.
type Sources struct {
	Redis Redis
	// Messages is the Redis that has the logs, if that is another one.
	Messages rueidis.Client
	Metadata Metadata
	Groups   Groups
	// Shares is sharestore.Store.Read.
	Shares func(ctx context.Context, group string, refs []partition.Ref) []sharestore.State
	// LogRanges reads the bounds of logs.
	LogRanges func(ctx context.Context, keys []redisstream.Keys) ([]redisstream.LogRange, error)
	// Activity is activity.Feed.Poll.
	Activity func(ctx context.Context) (active []activity.ID, complete bool)
	// ArchiveSchemas copies the registry's schemas to the object store. It is called only if there is a registry.
	ArchiveSchemas func(ctx context.Context) error
	// Format returns the installation's storage format.
	Format func() int
	// Unchecked is rewind.Watcher.Unchecked. Nothing is read or written while it returns an error.
	Unchecked func() error
	// Rewound is called when the archive has a later backup than Redis knows of. No backup is written until
	// Redis.CaughtUp was called. It must not block.
	Rewound func()
}

// collector holds the state as it was last read, and reads again only what may have changed.
type collector struct {
	Sources
	withUsers bool
	readFrom  string // the servers that the state was read from

	topics          []*metadata.Topic
	configsRevision string // of Metadata, when the hash was read
	hashes          map[string][]Field
	revisions       map[string]string
	hashesPolled    time.Time

	bounds      map[uuid.UUID][]Bounds
	groups      []Group
	offsetsRead time.Time
	// activeUntil has the time up to which a reported partition may change without another report, and allUntil is
	// that time for all partitions.
	activeUntil map[activity.ID]time.Time
	allUntil    time.Time
}

func newCollector(s Sources, withUsers bool) *collector {
	return &collector{
		Sources: s, withUsers: withUsers, hashes: map[string][]Field{}, revisions: map[string]string{},
		bounds: map[uuid.UUID][]Bounds{}, activeUntil: map[activity.ID]time.Time{},
	}
}

// servers identifies the primaries that are read now.
func (c *collector) servers() string {
	return redisconn.Servers(c.Redis.Client) + " " + redisconn.Servers(c.Messages)
}

// confirm waits until the replicas of every shard have the state that was read.
func (c *collector) confirm(ctx context.Context) error {
	for _, client := range []rueidis.Client{c.Redis.Client, c.Messages} {
		if err := redisconn.ReplicasOf(client).ConfirmAll(ctx); err != nil {
			return err
		}
	}
	if c.servers() != c.readFrom {
		return errServersChanged
	}
	return nil
}

// readSettings updates the topics and hashes, and reports whether they may have changed, even with an error.
func (c *collector) readSettings(ctx context.Context, now time.Time, all bool) (changed bool, err error) {
	if all {
		if err := c.Metadata.RefreshTopics(ctx); err != nil {
			return false, err
		}
	}
	if topics := c.Metadata.All(); !slices.Equal(topics, c.topics) {
		c.topics = topics
		changed = true
	}
	var hashes []string
	configsRevision := c.Metadata.ConfigsRevision()
	poll := all || now.Sub(c.hashesPolled) >= hashPoll
	if all || configsRevision != c.configsRevision {
		hashes = append(hashes, Configs)
	}
	if poll {
		hashes = append(hashes, ACLs, Quotas, Views, Schemas, Users) // even without a key, a backup notes that users exist
	}
	for _, hash := range hashes {
		read, err := c.readHash(ctx, hash)
		changed = changed || read
		if err != nil {
			return changed, err
		}
	}
	c.configsRevision = configsRevision
	if poll {
		c.hashesPolled = now
	}
	return changed, nil
}

func (c *collector) readHash(ctx context.Context, hash string) (read bool, err error) {
	revision, err := c.Redis.Revision(ctx, hash)
	if err != nil {
		return false, err
	}
	if before, known := c.revisions[hash]; known && before == revision {
		return false, nil
	}
	fields, revision, err := c.Redis.ReadHash(ctx, hash)
	if err != nil {
		return false, err
	}
	c.hashes[hash], c.revisions[hash] = fields, revision
	return true, nil
}

// readOffsets updates the committed offsets and the bounds of the logs, and reports whether it read any. An idle
// cluster costs one command.
func (c *collector) readOffsets(ctx context.Context, now time.Time, all bool) (read bool, err error) {
	active, complete := c.Activity(ctx)
	for _, id := range active {
		c.activeUntil[id] = now.Add(activity.Lasts)
	}
	if all || !complete {
		c.allUntil = now.Add(activity.Lasts)
	}
	all = c.allUntil.After(c.offsetsRead)
	maps.DeleteFunc(c.activeUntil, func(_ activity.ID, until time.Time) bool { return !until.After(c.offsetsRead) })
	read = all || len(c.activeUntil) > 0
	if read {
		// The groups come first, so that no commit is above the end of its log.
		if err := c.readGroups(ctx); err != nil {
			return false, err
		}
		if err := c.readBounds(ctx, all); err != nil {
			return true, err
		}
	}
	c.offsetsRead = now
	return read, nil
}

func (c *collector) readGroups(ctx context.Context) error {
	names, err := c.Groups.Names(ctx)
	if err != nil {
		return err
	}
	groups := make([]Group, len(names))
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(groupsAtOnce)
	for i, name := range names {
		reading.Go(func() error {
			committed, writers, err := c.Groups.Committed(ctx, name)
			groups[i] = GroupOf(name, committed)
			groups[i].Writers = writers
			if err == nil && len(committed) == 0 {
				groups[i].Shares, err = c.readShares(ctx, name)
			}
			return err
		})
	}
	if err := reading.Wait(); err != nil {
		return err
	}
	c.groups = slices.DeleteFunc(groups, func(g Group) bool { return len(g.Offsets)+len(g.Shares) == 0 })
	return nil
}

// GroupOf converts a group's committed offsets, which it sorts.
func GroupOf(name string, committed []groupcoord.Offset) Group {
	slices.SortFunc(committed, func(a, b groupcoord.Offset) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	g := Group{Name: Text(name), Offsets: make([]Offset, len(committed))}
	for i, o := range committed {
		g.Offsets[i] = Offset{o.TopicID, o.Partition, o.Offset, o.LeaderEpoch, Text(o.Metadata), o.CommitMs}
	}
	return g
}

// readBounds reads the active partitions, or all. A partition that Redis does not have keeps its last known bounds.
func (c *collector) readBounds(ctx context.Context, all bool) error {
	var refs []partition.Ref
	var keys []redisstream.Keys
	bounds := make(map[uuid.UUID][]Bounds, len(c.topics))
	for _, t := range c.topics {
		if t.Internal() {
			continue
		}
		bounds[t.ID] = c.boundsOf(t)
		for p := range t.Partitions {
			ref := partition.Ref{Topic: t.Name, ID: t.ID, Partition: p}
			if _, active := c.activeUntil[activity.IDOf(ref)]; all || active {
				refs = append(refs, ref)
				keys = append(keys, redisstream.NewKeys(c.Redis.Namespace, t.Name, p))
			}
		}
	}
	c.bounds = bounds
	if len(keys) == 0 {
		return nil
	}
	ranges, err := c.LogRanges(ctx, keys)
	if err != nil {
		return fmt.Errorf("read the ends of logs: %w", err)
	}
	for i, e := range ranges {
		switch ref := refs[i]; {
		case e.Unknown || e.End < 0: // its shard is down, or a fence came in between: try again next time
			c.activeUntil[activity.IDOf(ref)] = time.Now().Add(activity.Lasts)
		case e.TopicID == ref.TopicID():
			bounds[ref.ID][ref.Partition] = Bounds{
				Start: e.Start, End: max(e.Start, e.End), Trimmed: e.Trimmed, NextEpoch: e.Epoch + 1,
			}
		}
	}
	return nil
}

func (c *collector) boundsOf(t *metadata.Topic) []Bounds {
	bounds := make([]Bounds, t.Partitions)
	copy(bounds, c.bounds[t.ID])
	return bounds
}

// content returns what was read, and the users if they are to be stored.
func (c *collector) content() (content Content, users []Field) {
	content = Content{Hashes: map[string][]Field{}, Groups: c.groups}
	for _, t := range c.topics {
		if !t.Internal() { // brokers create it again
			configs, pins := topicconfig.SplitPins(t.Configs)
			content.Topics = append(content.Topics, Topic{t.Name, t.ID, configs, c.boundsOf(t), t.Version, pins})
		}
	}
	for hash, fields := range c.hashes {
		if len(fields) > 0 && hash != Users {
			content.Hashes[hash] = fields
		}
	}
	content.HasUsers = len(c.hashes[Users]) > 1 // one field is the key of HTTP tokens
	if c.withUsers {
		users = c.hashes[Users]
	}
	return content, users
}
