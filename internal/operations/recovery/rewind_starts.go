package recovery

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// This file raises the starts of rewound logs past the records that the store has deleted since. For rows that have left
// a table which still exists, the storage worker does that from the table's own starts.

// claimedLog is a partition's log, with the claim under which it can be changed without fencing its worker.
type claimedLog struct {
	redisstream.PartitionStatus
	partition int32
	keys      redisstream.Keys
	claim     redisstream.Claim
}

// readLogs returns those of a topic's logs that Redis has.
func (c *CatchUp) readLogs(ctx context.Context, t *metadata.Topic) (logs []claimedLog, _ error) {
	for p := range t.Partitions {
		keys := redisstream.NewKeys(c.Namespace, t.Name, p)
		status, err := c.Messages.ReadStatus(ctx, keys)
		if err != nil {
			return nil, err
		}
		if status.TopicID != hexID(t.ID) {
			continue
		}

		claim, err := c.Messages.CurrentClaim(ctx, keys, status.TopicID)
		if err != nil {
			return nil, err
		}
		logs = append(logs, claimedLog{status, p, keys, claim})
	}
	return logs, nil
}

// detachLogs makes a topic's logs independent of a deleted table. registered is the location of the table that Redis has
// for the topic, or "". successor is the table that the topic got afterwards, or nil.
func (c *CatchUp) detachLogs(ctx context.Context, t *metadata.Topic, registered string, successor *remote.Found) error {
	logs, err := c.readLogs(ctx, t)
	if err != nil {
		return err
	}

	// The registry is read after the logs. If another process has finished first, they may describe a new table.
	current, _, err := c.Live.Tables.FindTable(ctx, t.ID)
	if err != nil || current.Location != registered {
		return err
	}

	copied := map[int32]Log{}
	if successor != nil {
		described, err := topicOf(ctx, successor)
		if err != nil {
			return err
		}
		for _, l := range described.Logs {
			copied[l.Partition] = l
		}
	}

	for i := range logs {
		if err := c.detachLog(ctx, &logs[i], copied[logs[i].partition]); err != nil {
			return err
		}
	}
	return nil
}

// detachLog takes the range that the deleted table's successor has of the log, which may be zero.
func (c *CatchUp) detachLog(ctx context.Context, l *claimedLog, copied Log) error {
	if copied.End == 0 {
		if l.TieredEnd == 0 {
			return nil
		}
		return c.Messages.UntierAt(ctx, l.keys, l.claim, l.LocalStart)
	}

	// Records below the local start may be the successor's, if this log's Redis was not rewound as far.
	if err := c.raiseStart(ctx, l, min(copied.Start, redisstream.EndOffset(l.LastSeq))); err != nil {
		return err
	}
	_, err := c.Messages.LowerTiered(ctx, l.keys, l.claim, copied.End)
	return err
}

func (c *CatchUp) raiseStart(ctx context.Context, l *claimedLog, start int64) error {
	if start <= l.LogStart {
		return nil
	}
	_, err := c.Messages.RaiseStart(ctx, l.keys, l.claim, start)
	return err
}

// restoreSharedStarts gives a shared topic the log starts of a later recovery file. Records that were deleted before
// their copy are in no table, and their L0 objects may have been collected.
func (a *attempt) restoreSharedStarts(ctx context.Context, v *versions) error {
	inLaterBackup := a.behindBackup() && v.saved != nil && v.saved.ID == v.have.ID
	if !inLaterBackup || !a.isShared(v.have) {
		return nil
	}
	logs, err := a.readLogs(ctx, v.have)
	if err != nil {
		return err
	}

	for i := range logs {
		l := &logs[i]
		if int(l.partition) >= len(v.saved.Logs) {
			break
		}

		// Records of later leader epochs stay. They were appended after the rewind, at reused offsets.
		saved := v.saved.Logs[l.partition]
		start := min(saved.Start, endAt(&l.PartitionStatus, saved.NextEpoch-1))
		if err := a.raiseStart(ctx, l, start); err != nil {
			return err
		}
	}
	return nil
}

// detachUntieredLogs detaches the logs of topics whose tier was turned off, in case only their Redis was rewound.
func (c *CatchUp) detachUntieredLogs(ctx context.Context) error {
	for _, t := range c.Live.Topics.All() {
		if !deletesTier(t) {
			continue
		}
		if err := c.detachLogs(ctx, t, "", nil); err != nil {
			return err
		}
	}
	return nil
}
