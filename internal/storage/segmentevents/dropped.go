package segmentevents

import (
	"context"
	"errors"
	"path"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
)

// announceDroppedTables queues one DeletePartition event for each partition of a dropped table, even if its checkpoint
// was lost.
func (a *Announcer) announceDroppedTables(
	ctx context.Context, topic *metadata.Topic, all []metadata.Table, checkpoints map[string]string,
) error {
	dropped := a.Topics.DroppedTables()
	live, deleting := folderNames(all), folderNames(dropped)
	for key, text := range checkpoints {
		pos, ok := parsePosition(text)
		folder := path.Base(pos.table)
		awaitsDeletion := pos.version == versionDropped && deleting[folder]
		if !ok || !a.owns(pos.topic) || live[folder] || awaitsDeletion {
			continue
		}
		checkpoint := Checkpoint{Key: key, Expected: text}
		if pos.version == versionDropped { // the table's deletion is complete, so remove the checkpoint
			if err := a.queue(ctx, topic, key, checkpoint, nil); err != nil && !errors.Is(err, ErrCheckpointChanged) {
				return err
			}
			continue
		}
		if deleting[folder] {
			checkpoint.Next = position{versionDropped, pos.topic, pos.table}.String()
		}
		if err := a.announceDropped(ctx, topic, checkpoint, pos); err != nil {
			return err
		}
	}
	return a.announceDroppedWithoutCheckpoint(ctx, topic, all, dropped, checkpoints)
}

// folderNames identifies tables by the part of their locations that stays when the tier moves.
func folderNames(list []metadata.Table) map[string]bool {
	all := map[string]bool{}
	for _, t := range list {
		all[path.Base(t.Location)] = true
	}
	return all
}

// announceDroppedWithoutCheckpoint handles the partitions of dropped tables that have no checkpoint.
func (a *Announcer) announceDroppedWithoutCheckpoint(
	ctx context.Context, topic *metadata.Topic, all, dropped []metadata.Table, checkpoints map[string]string,
) error {
	hasTable := map[uuid.UUID]bool{}
	for _, t := range all {
		hasTable[t.TopicID] = true
	}
	for _, t := range dropped {
		if !a.owns(t.Topic) || hasTable[t.TopicID] { // the segment list of the topic's new table supersedes the old one
			continue
		}
		for p := range max(t.Copied-1, 0) {
			key := Key(t.TopicID, p)
			if _, ok := checkpoints[key]; ok {
				continue
			}
			pos := position{versionDropped, t.Topic, t.Location}
			if err := a.announceDropped(ctx, topic, Checkpoint{Key: key, Next: pos.String()}, pos); err != nil {
				return err
			}
		}
	}
	return nil
}

// announceDropped queues the DeletePartition event of one partition.
func (a *Announcer) announceDropped(
	ctx context.Context, topic *metadata.Topic, checkpoint Checkpoint, pos position,
) error {
	id, number, _ := strings.Cut(checkpoint.Key, ":")
	topicID, err := uuid.Parse(id)
	partition, errNumber := strconv.ParseInt(number, 10, 32)
	if err != nil || errNumber != nil {
		return nil // korvet did not write this checkpoint
	}
	e := &Event{
		State: DeletePartition, Topic: pos.topic, TopicID: topicID, Partition: int32(partition), Table: pos.table,
	}
	err = a.queue(ctx, topic, checkpoint.Key, checkpoint, []*Event{e})
	if err != nil && !errors.Is(err, ErrCheckpointChanged) {
		return err
	}
	return nil
}
