package recovery

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// describe returns a topic as the store has it, with the latest of the definitions in the table and the backup. table
// may be nil.
func (a *attempt) describe(ctx context.Context, v *versions, id uuid.UUID, table *remote.Found) (Topic, error) {
	inBackup := v.saved != nil && v.saved.ID == id
	p := &Plan{Backup: &Backup{}}
	if a.saved != nil {
		p.Backup.Time = a.saved.Time
	}
	if table == nil {
		return p.untiered(*v.saved), nil
	}
	t, err := topicOf(ctx, table)
	if err != nil || !inBackup {
		return t, err
	}
	t.merge(*v.saved, p.Backup)
	if table.About.TopicVersion > v.saved.Version {
		t.Configs = table.About.Configs
	}
	return t, nil
}

// createTopic restores a topic that Redis does not have. It takes the place of an earlier one of that name, unless
// that has been used since.
func (a *attempt) createTopic(ctx context.Context, v *versions, id uuid.UUID) error {
	t, err := a.describe(ctx, v, id, v.tableOf(id))
	if err != nil {
		return err
	}

	// Topics of one name share their Redis keys, so restoring this one deletes the other. If clients have written to
	// the other since, or its table has records, that would lose data, and an operator has to decide.
	earlier, free, err := a.earlierLogs(ctx, v, &t)
	if err != nil {
		return err
	}
	inUse, err := a.tableInUse(ctx, v)
	if err != nil {
		return err
	}
	if !free || inUse {
		a.Log.Error("Redis has forgotten a topic, but another one of that name is in use: run korvet doctor",
			"topic", v.name, "id", id)
		return nil
	}

	// The earlier topic must have been deleted before this one was created. These steps repeat that deletion. The table
	// goes first, so that nothing is deleted if a copy to it has begun since the check.
	if v.entry != nil {
		if err := a.Live.Tables.DropUnusedTable(ctx, *v.entry); err != nil {
			return err
		}
	}
	if v.have != nil {
		if err := a.deleteTopic(ctx, v.have); err != nil {
			return err
		}
	}
	for keys, topicID := range earlier {
		if err := a.Messages.Delete(ctx, keys, topicID); err != nil {
			return err
		}
	}

	// The steps restore the logs before the topic, so that no broker can start one of them at offset 0.
	a.protectRecords(&t)
	for _, step := range t.steps(a.Namespace, a.Target) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	a.Log.Warn("restored a topic that Redis had forgotten", "topic", v.name, "id", id, "table", t.Table.Location)
	a.audit("restore", "topic", v.name)
	return nil
}

// earlierLogs returns the topic ids of the logs that occupy a topic's keys. free is false if one of them belongs to a
// later topic, or has records that were appended after this topic was created.
func (a *attempt) earlierLogs(
	ctx context.Context, v *versions, t *Topic,
) (earlier map[redisstream.Keys]string, free bool, err error) {
	partitions := t.Partitions
	createdMs := metadata.CreatedMs(t.ID)
	if v.have != nil {
		partitions = max(partitions, v.have.Partitions)
	}
	earlier = map[redisstream.Keys]string{}
	for p := range partitions {
		keys := redisstream.NewKeys(a.Namespace, t.Name, p)
		log, err := a.Messages.ReadStatus(ctx, keys)
		if err != nil {
			return nil, false, err
		}
		if log.TopicID == "" || log.TopicID == hexID(t.ID) {
			continue
		}

		// Leader epochs follow Redis's clock, and a leader on another Redis server begins a new one. Records in an
		// epoch that began after this topic's creation were therefore appended after the rewind. A partition's first
		// epoch does not show that, so the time of the last append is checked too.
		newEpoch := endAt(&log, epochAt(createdMs)) < redisstream.EndOffset(log.LastSeq)
		if log.TopicID > hexID(t.ID) || newEpoch || lastAppendMs(&log) > createdMs+appendLead.Milliseconds() {
			return nil, false, nil
		}
		earlier[keys] = log.TopicID
	}
	return earlier, true, nil
}

// endAt returns the end of a log without the leader epochs after last.
func endAt(log *redisstream.PartitionStatus, last int32) int64 {
	end := redisstream.EndOffset(log.LastSeq)
	for _, e := range log.Epochs {
		if e.Epoch > last {
			end = min(end, e.Start)
		}
	}
	return end
}

func lastAppendMs(log *redisstream.PartitionStatus) int64 {
	last := log.Last.Ms
	for _, segment := range log.Segments {
		last = max(last, segment.LastMs)
	}
	return int64(last)
}

// protectRecords suspends the retention of a restored topic's records if no backup shows which defaults applied to it.
func (a *attempt) protectRecords(t *Topic) {
	known := a.saved != nil && (t.inBackup || metadata.CreatedMs(t.ID) > a.saved.Time.Add(-backupDelay).UnixMilli())
	if known || !slices.ContainsFunc(t.Logs, func(l Log) bool { return l.End > 0 }) {
		return
	}

	// The topic may have relied on a longer default retention, which Redis has forgotten too. The worker would then
	// delete the records that have just been restored.
	t.suspendRetention(a.Source)
	if len(t.Suspended) == 0 {
		return
	}
	t.version++
	fix := "check the cluster's defaults, and run '" + t.ResumeCommand() + "'"
	a.note(fix, "topic %s was restored without a recovery file, so its retention is suspended", t.Name)
}

// RemoveDeletedLogs deletes the logs of deleted topics whose keys a later topic needs, and detaches logs from deleted
// tables. Both return when the Redis for messages, or a shard, is rewound and the metadata is not.
func (c *CatchUp) RemoveDeletedLogs(ctx context.Context) error {
	// A single Redis rewinds its logs and its metadata together.
	if c.MessagesRestorer == nil && !c.Metadata.Sharded() {
		return nil
	}

	var keys []redisstream.Keys
	var owners []string
	for _, t := range c.Live.Topics.All() {
		for p := range t.Partitions {
			keys = append(keys, redisstream.NewKeys(c.Namespace, t.Name, p))
			owners = append(owners, hexID(t.ID))
		}
	}
	logs, err := c.Messages.LogRanges(ctx, keys)
	if err != nil {
		return err
	}

	for i, log := range logs {
		// Only the log of an earlier topic, which has a lower id, is in the way. A missing log has no id.
		id, err := uuid.Parse(log.TopicID)
		if err != nil || log.TopicID >= owners[i] {
			continue
		}

		// A log is removed only if its topic's deletion is on record. Delete is given that topic's id, so that it
		// spares a log that the later topic has created meanwhile.
		deleted, err := c.Metadata.Deleted(ctx, id)
		if err == nil && deleted {
			err = c.Messages.Delete(ctx, keys[i], log.TopicID)
		}
		if err != nil {
			return err
		}
	}
	return c.detachUntieredLogs(ctx)
}
