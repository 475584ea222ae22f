package topicrestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

const owner = "restore"

func (c *Cluster) groups() *groupcoord.RedisStore {
	store := groupcoord.NewRedisStore(c.Metadata.Redis, c.Metadata.Namespace, owner, redisTimeout)
	store.Log = slog.New(slog.DiscardHandler) // The coordinator reports unreadable fields.
	return store
}

func (c *Cluster) shares() *sharestore.Store {
	redis := cmp.Or(c.MessagesRestorer, c.Metadata)
	return sharestore.New(redis.Redis, redis.Namespace, owner, redisTimeout)
}

// restoreGroups gives the groups their positions in the topic. A group may be running on other topics, and would start
// wherever its auto.offset.reset says if it found the topic first.
func (r *Restore) restoreGroups(ctx context.Context) error {
	r.Progress.Begin("restoring the groups", 0, 0)
	names, err := r.Backup.groups().Names(ctx)
	if err != nil {
		return err
	}

	var mu sync.Mutex
	err = tablecopy.ForEach(ctx, names, func(ctx context.Context, name string) error {
		restored, warning, err := r.restoreGroup(ctx, name)
		if err != nil {
			return fmt.Errorf("restore group %q: %w", name, err)
		}

		mu.Lock()
		defer mu.Unlock()
		if warning != "" {
			r.Warn(warning)
		}
		if restored {
			r.result.Groups = append(r.result.Groups, name)
		}
		return nil
	})
	slices.Sort(r.result.Groups)
	return err
}

func (r *Restore) restoreGroup(ctx context.Context, name string) (restored bool, warning string, _ error) {
	saved := r.Backup.groups()
	_, loaded, err := saved.Claim(ctx, name)
	if err != nil {
		return false, "", err
	}
	shareTopics, err := saved.ShareTopics(ctx, name)
	if err != nil {
		return false, "", err
	}

	_, isShare := shareTopics[r.source.topic.ID]
	commits := r.commitsOf(&loaded)
	switch {
	case isShare:
		restored, err = r.restoreShares(ctx, name)
	case len(commits) > 0:
		restored, err = r.restoreCommits(ctx, name, commits)
	default:
		return false, "", nil
	}

	if err == nil && !restored {
		warning = fmt.Sprintf("the positions of group %q are left out, because a group of another type now has its name", name)
	}
	return restored, warning, err
}

// commitsOf returns a group's commits in the backup, translated for the restored topic.
func (r *Restore) commitsOf(saved *groupcoord.Loaded) []groupcoord.Offset {
	all := slices.Clone(saved.Offsets)
	for _, pending := range saved.Pending {
		if r.source.commits(pending.ProducerID, pending.Serial) {
			all = append(all, pending.Offset)
		}
	}

	byPartition := map[int32]groupcoord.Offset{}
	for _, o := range all {
		if o.TopicID != r.source.topic.ID || o.Partition < 0 || o.Partition >= r.topic.Partitions {
			continue
		}

		// The appended records have a new leader epoch, so the commit's would look like a truncation. The new time keeps
		// the commit from expiring before its group is back.
		commit := groupcoord.Offset{
			TopicPartition: groupcoord.TopicPartition{Topic: r.Name, Partition: o.Partition}, TopicID: r.topic.ID,
			Offset: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata, CommitMs: time.Now().UnixMilli(),
		}
		if o.Offset >= 0 { // Outside the log, the group would be reset.
			l := &r.source.logs[o.Partition]
			commit.Offset = min(max(o.Offset, l.base.Start), l.end)
		}
		byPartition[o.Partition] = commit
	}
	return slices.Collect(maps.Values(byPartition))
}

// restoreCommits claims the group, which makes a running coordinator load it again.
func (r *Restore) restoreCommits(ctx context.Context, name string, commits []groupcoord.Offset) (bool, error) {
	store := r.Target.groups()
	shareTopics, err := store.ShareTopics(ctx, name)
	if err != nil || len(shareTopics) > 0 {
		return false, err
	}

	return true, claiming(ctx, store, name, func(token groupcoord.Token, _ *groupcoord.Loaded) error {
		return store.Commit(ctx, name, token, commits, nil)
	})
}

// restoreShares lists the topic in the group first, so that no state is left where deleting the group would miss it.
func (r *Restore) restoreShares(ctx context.Context, name string) (isShare bool, _ error) {
	store := r.Target.groups()
	err := claiming(ctx, store, name, func(token groupcoord.Token, found *groupcoord.Loaded) error {
		changes, err := group.WithShareTopics(name, found.Group, []uuid.UUID{r.topic.ID}, time.Now())
		isShare = err == nil && len(found.Offsets) == 0
		if !isShare {
			return nil
		}
		return store.Save(ctx, name, token, changes)
	})
	if err != nil || !isShare {
		return false, err
	}

	var refs []partition.Ref
	for _, l := range r.source.logs {
		refs = append(refs, l.ref)
	}
	for i, saved := range r.Backup.shares().Read(ctx, name, refs) {
		err := saved.Err
		if saved.Window != nil {
			err = r.Target.shares().Replace(ctx, name, refOf(r.topic, int32(i)), saved.Window)
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// claimAttempts bounds how often a busy group's coordinator may take the group back before a write.
const claimAttempts = 20

// claiming calls write with a claim on a group, and again if the claim was lost.
func claiming(
	ctx context.Context, store *groupcoord.RedisStore, name string, write func(groupcoord.Token, *groupcoord.Loaded) error,
) error {
	for attempt := 1; ; attempt++ {
		token, found, err := store.Claim(ctx, name)
		if err == nil {
			err = write(token, &found)
		}
		if !errors.Is(err, groupcoord.ErrStale) || attempt == claimAttempts {
			return err
		}
	}
}
