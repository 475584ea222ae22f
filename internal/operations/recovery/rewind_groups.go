package recovery

import (
	"cmp"
	"context"
	"path"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// restoreGroups restores the commits that are later in the backup than in Redis, and the share groups' state that Redis
// lacks. A group without them would start at the end of the log, and skip records.
func (a *attempt) restoreGroups(ctx context.Context) error {
	if !a.behindBackup() || len(a.saved.Groups) == 0 {
		return nil
	}

	// Commits are limited to the end of the records that survive. New records reuse the offsets of lost ones, so a
	// group with a higher commit would skip new records.
	topics, err := a.survivingLogs(ctx)
	if err != nil {
		return err
	}
	store := a.groups()
	return inParallel(ctx, len(a.saved.Groups), func(ctx context.Context, i int) error {
		return a.restoreGroup(ctx, store, &a.saved.Groups[i], topics)
	})
}

func (a *attempt) restoreGroup(
	ctx context.Context, store *groupcoord.RedisStore, saved *recoveryfile.Group, topics map[uuid.UUID]*Topic,
) error {
	name := string(saved.Name)
	committed, writers, err := store.Committed(ctx, name)
	if err != nil {
		return err
	}
	if len(committed) == 0 && len(saved.Shares) > 0 {
		g, err := planShareGroup(ctx, a.Target, name, saved.Shares, topics)
		if err != nil || g.Action == Keep {
			return err
		}
		return g.restoreShares(ctx, store, a.shares())
	}

	// Claiming a group makes its coordinator load it again. This first comparison needs no claim, so that groups that
	// lack nothing are not disturbed.
	planned := planGroup(name, nil, saved.Offsets, topics).Offsets
	lost, doubtful := a.forgotten(planned, committed, writers.ForkFrom(saved.Writers))
	if doubtful > 0 {
		a.note("check them with 'korvet groups describe'", "%d commits of group %q were kept although the recovery file has "+
			"others with a later time, because they may have been made since", doubtful, name)
	}
	if len(lost) == 0 {
		return nil
	}

	// Members can commit until the claim fences their coordinator. The comparison is repeated with what the claim
	// returns, or else the backup could overwrite a commit that was made a moment ago.
	token, claimed, err := store.Claim(ctx, name)
	if err != nil {
		return err
	}
	lost, _ = a.forgotten(planned, claimed.Offsets, claimed.Writers.ForkFrom(saved.Writers))
	return store.Commit(ctx, name, token, lost, nil)
}

// forgotten returns the offsets of the backup for which Redis has no commit, or an earlier one. It counts the commits
// that only a clock calls earlier as doubtful.
func (a *attempt) forgotten(
	planned []Offset, committed []groupcoord.Offset, fork groupcoord.Fork,
) (lost []groupcoord.Offset, doubtful int) {
	type place struct {
		topic     uuid.UUID
		partition int32
	}
	inRedis := map[place]groupcoord.Offset{}
	for _, c := range committed {
		inRedis[place{c.TopicID, c.Partition}] = c
	}

	for _, o := range planned {
		saved := groupcoord.Offset{Offset: o.Committed, CommitMs: cmp.Or(o.saved.CommitMs, a.saved.OffsetsTime.UnixMilli())}
		stored, exists := inRedis[place{o.saved.TopicID, o.Partition}]
		if exists && stored.Offset == o.Offset {
			continue
		}

		// A commit in Redis is replaced only if it is known to be the earlier one. It may have been made after the
		// rewind by a broker with a slow clock, and replacing it could make the group skip records.
		// The exception is a commit below the log start, to which the backup's offset was raised: its group would be reset.
		stranded := o.Committed < o.Offset && stored.Offset >= 0 && stored.Offset < o.Offset
		if exists && !stranded && !fork.Outdated(&stored, &saved) {
			if stored.CommitMs < saved.CommitMs {
				doubtful++
			}
			continue
		}

		// The restored commit gets a recent time, so that it does not expire at once. That time is set back by
		// CommitMemory, so that a later commit that a coordinator remembers still replaces it. An offset that had to be
		// moved to the surviving records is not set back, because the remembered one would miss them too.
		notBefore := time.Now()
		if o.Offset == o.Committed {
			notBefore = notBefore.Add(-groupcoord.CommitMemory)
		}
		lost = append(lost, o.commit(notBefore))
	}
	return lost, doubtful
}

// survivingLogs returns the bounds of the records that the backup's groups may have read, and that still exist.
func (a *attempt) survivingLogs(ctx context.Context) (map[uuid.UUID]*Topic, error) {
	// Redis is read again, to include the topics that this attempt has restored.
	redis, err := a.Metadata.ReadState(ctx)
	if err != nil {
		return nil, err
	}

	used := map[uuid.UUID]bool{}
	for _, g := range a.saved.Groups {
		for _, o := range g.Offsets {
			used[o.TopicID] = true
		}
		for _, s := range g.Shares {
			used[s.TopicID] = true
		}
	}

	var list []*Topic
	byID := map[uuid.UUID]*Topic{}
	for _, t := range redis.Topics {
		if used[t.ID] {
			byID[t.ID] = &Topic{Name: t.Name, ID: t.ID, Partitions: t.Partitions}
			list = append(list, byID[t.ID])
		}
	}

	tables := map[uuid.UUID]metadata.Table{}
	for _, table := range redis.Tables {
		tables[table.TopicID] = table
	}
	saved := map[uuid.UUID][]recoveryfile.Bounds{}
	for _, t := range a.saved.Topics {
		saved[t.ID] = t.Logs
	}
	return byID, inParallel(ctx, len(list), func(ctx context.Context, i int) error {
		return a.readSurviving(ctx, list[i], saved[list[i].ID], tables[list[i].ID].Location)
	})
}

func (a *attempt) readSurviving(ctx context.Context, t *Topic, saved []recoveryfile.Bounds, tableLocation string) error {
	table := a.table(ctx, path.Base(tableLocation))
	for p := range t.Partitions {
		log, err := a.Messages.ReadStatus(ctx, redisstream.NewKeys(a.Namespace, t.Name, p))
		if err != nil {
			return err
		}

		// Records that were appended after the backup may have the offsets of lost ones. The backup's groups have not
		// read them, so only the leader epochs up to the backup count.
		lastEpoch := epochAt(a.saved.Time.UnixMilli())
		if int(p) < len(saved) && saved[p].NextEpoch > 0 {
			lastEpoch = saved[p].NextEpoch - 1
		}
		start := log.LogStart
		end := max(start, endAt(&log, lastEpoch))

		// Records that Redis has lost survive in the table, unless the log has diverged from it. The log's leader
		// takes the table's start too.
		if table != nil && table.Err == nil && agree(&log, table.State.Ends[p], table.State.Epochs[p]) {
			start = max(start, table.State.Starts[p])
			end = max(end, table.State.Ends[p])
		}
		t.Logs = append(t.Logs, Log{Partition: p, kept: &recoveryfile.Bounds{Start: start, End: end}})
	}
	return nil
}
