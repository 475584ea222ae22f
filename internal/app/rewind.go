package app

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/operations/recovery/rewind"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// catchUpKeys follow the namespace in the keys that are restored from the store. Each may be on its own shard.
var catchUpKeys = []string{"meta", "topics", "storage:tables", "configs", "acls", "quotas", "views", "users", "schemas"}

// newRewindWatcher returns nil without a remote tier. The watcher uses the other parts only once it runs.
func (p *parts) newRewindWatcher() *rewind.Watcher {
	if p.cfg.Storage.Remote.Path == "" {
		return nil
	}
	var keys []string
	for _, name := range catchUpKeys {
		keys = append(keys, p.cfg.Namespace+":"+name)
	}
	return rewind.New(rewind.Dependencies{
		Servers: func() rewind.Servers {
			messages := p.localStore.Identity()
			return rewind.Servers{Metadata: serversOf(p.redis, keys), Messages: messages.RunID + messages.ReplID}
		},
		Ping: func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, p.cfg.Redis.Timeout)
			defer cancel()
			return ping(ctx, p.redis, keys)
		},
		Proven: func(ctx context.Context) bool { return p.redisIsProven(ctx) },
		CatchUp: func(ctx context.Context, answered func()) (recovery.Outcome, error) {
			// A rewound Redis may have forgotten that the remote tier was moved. That is repaired first, or the
			// comparison would meet tables that are registered at their former location.
			if err := p.follower.Follow(ctx); err != nil {
				return recovery.Outcome{}, p.stopIfWrongStore(err)
			}

			// This stores the topics again that the process remembers, whose leaders can then repair their logs. From the
			// recovery file, they would come back without records.
			if err := p.store.Topics.RefreshTopics(ctx); err != nil {
				return recovery.Outcome{}, err
			}

			c := p.catchUp()
			c.TableAhead = p.tableAhead.Swap(false)
			return c.Run(ctx, answered)
		},
		RemoveDeletedLogs: func(ctx context.Context) error { return p.catchUp().RemoveDeletedLogs(ctx) },
		Topics:            func() []*metadata.Topic { return p.store.Topics.All() },
		ConfirmedTopics:   func() []*metadata.Topic { return p.store.Confirmed.Topics() },
		Tables:            func() []metadata.Table { return p.store.Tables.Tables() },
		Wait:              p.cfg.Storage.Remote.EndWait, Log: p.log.With(componentKey, "metadata"),
	})
}

func (p *parts) proof() *rewind.Proof {
	return &rewind.Proof{
		Redis: p.redis, Namespace: p.cfg.Namespace, Timeline: transactionStorage{p}.Timeline,
		LogsReachTables: p.logsReachTables, Log: p.log.With(componentKey, "metadata"),
	}
}

// redisIsProven reports whether Redis is known not to have gone back in time. It first reaches the servers of the given
// streams, because the timeline describes only what the process has seen.
func (p *parts) redisIsProven(ctx context.Context, streams ...string) bool {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Redis.Timeout)
	defer cancel()
	return redisconn.Reach(ctx, p.recordsClient(), streams) == nil && p.proof().Holds(ctx)
}

// logsReachTables implements rewind.Proof.LogsReachTables.
func (p *parts) logsReachTables(ctx context.Context) (bool, error) {
	if err := p.store.Topics.RefreshTopics(ctx); err != nil {
		return false, err
	}

	for _, topic := range p.store.Topics.All() {
		ends, err := p.reader.Ends(ctx, topic.ID)
		if err != nil {
			return false, err
		}
		for index, tableEnd := range ends {
			log, err := p.localStore.ReadStatus(ctx, redisstream.NewKeys(p.cfg.Namespace, topic.Name, index))
			if err != nil || redisstream.EndOffset(log.LastSeq) < tableEnd {
				return false, err
			}
		}
	}
	return true, nil
}

// awaitComparison runs the comparison with the store until ctx ends, and returns once the process may use Redis.
func (b *Broker) awaitComparison(ctx context.Context, p *parts) error {
	b.running.Go(func() { p.rewind.Run(ctx) })
	b.running.Go(func() { p.proof().Run(ctx, p.rewind) })

	usual, cancel := context.WithTimeout(ctx, max(p.cfg.Storage.Remote.EndWait, time.Second))
	defer cancel()
	if p.rewind.Await(usual) != nil && p.awaitsFirstComparison() && ctx.Err() == nil {
		const reason = "waiting for the object store: Redis may have gone back in time since it was last compared with it"
		b.log.Warn(reason + "; see 'korvet docs reference/recovery'")
		b.state.set(reasonStarting, reason)
	}
	return p.rewind.Await(ctx)
}

// awaitsFirstComparison reports whether a starting process must not answer from Redis yet.
func (p *parts) awaitsFirstComparison() bool {
	return p.rewind != nil && !p.rewind.Trusted() && p.rewind.Holding()
}

// restoreSettings has Redis compared with every table once, even if it knows the newest backup.
func (p *parts) restoreSettings() {
	// The flag is set first, or the attempt that Recheck starts could miss it and skip the tables.
	p.tableAhead.Store(true)
	p.rewind.Recheck()
}

// serversOf identifies the primaries that hold some keys. The run id reveals a restart or another server. The
// replication id reveals a server that has been a replica in between, and may have taken over older data.
func serversOf(client rueidis.Client, keys []string) string {
	var servers strings.Builder
	var last redisconn.Identity
	for _, key := range keys {
		if id := redisconn.IdentityOf(client, key); id != last {
			servers.WriteString(id.RunID + "/" + id.ReplID + " ")
			last = id
		}
	}
	return servers.String()
}

// ping sends a command to the primary of each key.
func ping(ctx context.Context, client rueidis.Client, keys []string) error {
	var commands rueidis.Commands
	for _, key := range keys {
		commands = append(commands, client.B().Exists().Key(key).Build())
	}
	for _, reply := range client.DoMulti(ctx, commands...) {
		if err := reply.Error(); err != nil {
			return fmt.Errorf("reach the Redis for metadata: %w", err)
		}
	}
	return nil
}

func (p *parts) catchUp() *recovery.CatchUp {
	restorer := func(client rueidis.Client) *metadata.Restorer {
		return &metadata.Restorer{Redis: client, Namespace: p.cfg.Namespace, Stale: p.cfg.Broker.StaleAfter}
	}
	installation, _ := p.guards.metadata.Expected()
	c := &recovery.CatchUp{
		Source: recovery.NewSource(&p.cfg, p.tier.Settings, p.tier.Store),
		Target: recovery.Target{Metadata: restorer(p.redis), Messages: p.localStore},
		Live:   p.store, Schemas: p.schemas, ClusterID: installation.ClusterID, Generation: installation.Generation,
		Log: p.log.With(componentKey, "metadata"), Audit: p.audit,
	}
	c.Schema = p.store.Schema()
	if p.guards.messages != p.guards.metadata {
		c.MessagesRestorer = restorer(p.messages)
	}
	return c
}

// rewindNotes returns one line if Redis cannot be compared with the store.
func (p *parts) rewindNotes() []string {
	if p.rewind == nil || p.rewind.Failure() == nil {
		return nil
	}
	return []string{"Redis may be older than the object store, and cannot be compared with it"}
}

// awaitingCatchUp keeps a coordinator from loading a group whose commits are about to be restored.
func (p *parts) awaitingCatchUp(store groupcoord.Store) groupcoord.Store {
	if p.rewind == nil {
		return store
	}
	return heldGroups{store, p.rewind}
}

type heldGroups struct {
	groupcoord.Store
	rewind *rewind.Watcher
}

func (g heldGroups) Exists(ctx context.Context, name string) (bool, error) {
	// A group that Redis has forgotten would look new. Its consumers would find no commits, and could skip to the end
	// of the log.
	if err := g.rewind.Await(ctx); err != nil {
		return false, err
	}
	return g.Store.Exists(ctx, name)
}
