package live

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/epoch"
)

// positionNow returns the position of the view that the job builds.
func (j *job) positionNow() overlay.Position {
	position := overlay.Position{Version: j.base.Snapshot(), IsCompacted: j.topic.Config.Compact}
	for i := range j.logs {
		log := &j.logs[i]
		position.Logs = append(position.Logs, log.between(log.tableStart, log.end))
	}
	return position
}

// between describes the log with some bounds. Offsets are reused only by a new leader epoch, or on another Redis server.
func (log *partitionLog) between(start, end int64) overlay.Log {
	history := fmt.Sprint(log.identity, " ", epoch.History(log.status.Epochs).Newest())
	return overlay.Log{Start: start, End: end, Trimmed: log.status.Trimmed, History: history}
}

// Peek returns positions that change whenever the live tables of some topics do, by the topics' ids. It reads only Redis, so it
// misses a commit that Redis was not told of. Their Version and their logs' Start are not those that a load would give.
func (l *Tables) Peek(ctx context.Context, topics []*metadata.Topic) (map[uuid.UUID]overlay.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()

	var all []*partitionLog
	for _, topic := range topics {
		all = append(all, (&job{Tables: l, topic: topic}).listLogs()...)
	}
	statuses, err := l.readStatuses(ctx, all)
	if err != nil {
		return nil, err
	}
	versions, err := l.readVersions(ctx, topics)
	if err != nil {
		return nil, err
	}

	positions := map[uuid.UUID]overlay.Position{}
	for i, topic := range topics {
		position := overlay.Position{Version: versions[i], IsCompacted: topic.Config.Compact}
		for partition, log := range all[:topic.Partitions] {
			log.status = statuses[partition]
			stable, _ := log.status.LastStable()
			position.Logs = append(position.Logs, log.between(log.status.LogStart, stable))
		}
		positions[topic.ID] = position
		all, statuses = all[topic.Partitions:], statuses[topic.Partitions:]
	}
	return positions, nil
}

// readVersions sends its requests together, so that they share round trips.
func (l *Tables) readVersions(ctx context.Context, topics []*metadata.Topic) ([]int64, error) {
	versions := make([]int64, len(topics))
	var reads errgroup.Group
	for i, topic := range topics {
		if entry, hasTable := l.Registry.TableOf(topic.ID); hasTable {
			reads.Go(func() (err error) {
				versions[i], err = l.Version(ctx, entry.Location)
				return err
			})
		}
	}
	return versions, reads.Wait()
}
