package console

import (
	"errors"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/metadata"
)

type loss struct {
	Cause   string `json:"cause" doc:"retention, compaction, tiering or history."`
	Records *int64 `json:"records" doc:"An estimate that counts offsets; for compaction a limit. Null if unknown."`
	Total   int64  `json:"total" doc:"The offsets in the topic, or the rows of its history, if records is known."`
}

// The causes of a loss.
const (
	byRetention  = "retention"
	byCompaction = "compaction"
	byTiering    = "tiering"
	byHistory    = "history" // rows that only the table has
)

// lossCauses lists the ways in which next deletes records that old keeps.
func lossCauses(old, next *topicconfig.Effective) (causes []string) {
	lowered := func(old, next int64) bool { return next >= 0 && (old < 0 || next < old) }
	limited := next.RetentionMs >= 0 || next.RetentionBytes >= 0
	beginsToDelete := !old.Delete && limited
	keepsLess := lowered(old.RetentionMs, next.RetentionMs) || lowered(old.RetentionBytes, next.RetentionBytes)
	if next.Delete && (beginsToDelete || keepsLess) {
		causes = append(causes, byRetention)
	}
	if next.Compact && (!old.Compact || next.MinCompactionLagMs < old.MinCompactionLagMs) {
		causes = append(causes, byCompaction)
	}
	if old.RemoteStorage && !next.RemoteStorage {
		causes = append(causes, byTiering)
	}
	if old.KeepsHistory && (!next.KeepsHistory || lowered(old.TableRetentionMs, next.TableRetentionMs)) {
		causes = append(causes, byHistory)
	}
	return causes
}

// countLoss estimates how many of a topic's offsets one cause would delete under the settings next.
func (q *request) countLoss(t *metadata.Topic, next *topicconfig.Effective, cause string) (lost, total int64, _ error) {
	tables := q.tables([]*metadata.Topic{t}, detailTimeout)
	if table := tables[t.Name]; table != nil && table.Problem != "" {
		return 0, 0, errors.New(table.Problem)
	}
	if cause == byHistory {
		lost, total = countLostHistory(tables[t.Name], next)
		return lost, total, nil
	}
	usage, err := q.Storage.Usage(q.ctx, []*metadata.Topic{t}, tables, 0, t.Partitions)
	expired := make([]int64, t.Partitions)
	if err == nil && cause == byRetention && next.RetentionMs >= 0 {
		expired, err = q.Storage.Expired(q.ctx, t, tables[t.Name], next.RetentionMs)
	}
	if err != nil {
		return 0, 0, err
	}
	for _, u := range usage[t.Name] {
		start := expired[u.Partition] // the new log start
		switch {
		case u.Problem != "":
			return 0, 0, errors.New(u.Problem)
		case cause == byCompaction:
			start = u.End
		case cause == byTiering: // records in L0 objects leave with the table
			start = u.End - u.Redis.Offsets()
		case next.RetentionBytes >= 0:
			start = max(start, u.Oversize(next.RetentionBytes))
		}
		lost += max(0, min(start, u.End)-u.Start)
		total += u.End - u.Start
	}
	return lost, total, nil
}

// countLostHistory estimates how many rows below the log start leave a table under the settings next. t may be nil.
func countLostHistory(t *inspect.Table, next *topicconfig.Effective) (lost, total int64) {
	if t == nil {
		return 0, 0
	}
	total = t.HistoryBefore(math.MaxInt64).Rows
	if !next.KeepsHistory {
		return total, total
	}
	return t.HistoryBefore(time.Now().UnixMilli() - next.TableRetentionMs).Rows, total
}
