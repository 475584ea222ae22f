package live

import (
	"context"
	"fmt"
	"strconv"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// positionNow returns the position of the view that the job builds.
func (j *job) positionNow() overlay.Position {
	position := overlay.Position{Version: j.base.Snapshot(), IsCompacted: j.topic.Config.Compact}
	for i := range j.logs {
		log := &j.logs[i]
		shown := log.between(log.tableStart, log.end)
		if tableEnd := j.base.Ends[log.number]; tableEnd < log.from {
			shown.Missed = overlay.Range{Start: tableEnd, End: log.from}
		}
		position.Logs = append(position.Logs, shown)
	}
	return position
}

// between describes the log with some bounds. Offsets are reused only by a new leader epoch, or on another Redis server.
func (log *partitionLog) between(start, end int64) overlay.Log {
	history := fmt.Sprint(log.identity, " ", epoch.History(log.status.Epochs).Newest())
	return overlay.Log{Start: start, End: end, Trimmed: log.status.Trimmed, History: history}
}

// Peek returns the logs of a topic's live table, and reads only Redis. Their Start is that of the log, not of the table.
func (l *Tables) Peek(ctx context.Context, topic *metadata.Topic) (logs []overlay.Log, _ error) {
	all := l.logsOf(topic)
	statuses, err := l.readStatuses(ctx, all)
	for i, status := range statuses {
		all[i].status = status
		stable, _ := status.LastStable()
		logs = append(logs, all[i].between(status.LogStart, stable))
	}
	return logs, err
}

func (l *Tables) logsOf(topic *metadata.Topic) []*partitionLog {
	return (&job{Tables: l, topic: topic}).listLogs()
}

// Marks returns a text for each of some topics, by their ids, that changes whenever the topic's live table does. It reads only
// a few figures in Redis, so it misses a commit that Redis was not told of.
func (l *Tables) Marks(ctx context.Context, topics []*metadata.Topic) (map[uuid.UUID]string, error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()

	var keys []redisstream.Keys
	locations := make([]string, len(topics))
	for i, topic := range topics {
		entry, _ := l.Registry.TableOf(topic.ID)
		locations[i] = entry.Location
		for partition := range topic.Partitions {
			keys = append(keys, redisstream.NewKeys(l.Tier.Namespace, topic.Name, partition))
		}
	}
	glances, err := l.Redis.ReadGlances(ctx, keys)
	if err != nil {
		return nil, err
	}
	versions, err := l.Versions(ctx, locations)
	if err != nil {
		return nil, err
	}

	marks := make(map[uuid.UUID]string, len(topics))
	for i, topic := range topics {
		mark := strconv.AppendInt(nil, versions[i], 10)
		for p, g := range glances[:topic.Partitions] {
			if g.Err != nil {
				return nil, fmt.Errorf("topic %s: %w", topic.Name, g.Err)
			}
			mark = fmt.Appendf(mark, " %v %d %s %s %s", l.Redis.IdentityOf(keys[p].Stream), g.Length, g.Open, g.Start, g.Trimmed)
		}
		marks[topic.ID] = string(mark)
		keys = keys[topic.Partitions:]
		glances = glances[topic.Partitions:]
	}
	return marks, nil
}
