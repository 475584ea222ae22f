package erasure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// pollEvery is how often the table is read while the worker has work to do.
const pollEvery = time.Second

// Client requests the erasure of a topic's deleted rows, and follows its progress.
type Client struct {
	Namespace string
	Topic     *metadata.Topic
	Table     *tables.Table // its chain must keep the version hint, from which the worker learns of the request
	Messages  *redisstream.Store
}

// Request begins or joins an erasure. It also returns the partitions' ends in Redis.
func (c *Client) Request(ctx context.Context, grace time.Duration) (expunge.Erasure, map[int32]int64, error) {
	statuses, err := c.ReadLogs(ctx)
	if err != nil {
		return expunge.Erasure{}, nil, err
	}

	logs := expunge.Logs{Ends: map[int32]int64{}}
	now := time.Now()
	for p, status := range statuses {
		logs.Ends[p] = redisstream.EndOffset(status.LastSeq)
		logs.Trimmed += status.Trimmed
		now = time.UnixMilli(int64(status.Now)) // the clock of append times and upload epochs
	}

	for {
		e, err := expunge.Steps{Table: c.Table}.Request(ctx, now, grace, logs)
		if !errors.Is(err, chain.ErrConflict) || ctx.Err() != nil { // After a conflict, a copy has committed first.
			return e, logs.Ends, err
		}
		wait.Sleep(ctx, pollEvery/10)
	}
}

// ReadLogs returns the status of the partitions that exist in Redis.
func (c *Client) ReadLogs(ctx context.Context) (map[int32]*redisstream.PartitionStatus, error) {
	keys := make([]redisstream.Keys, c.Topic.Partitions)
	for p := range keys {
		keys[p] = redisstream.NewKeys(c.Namespace, c.Topic.Name, int32(p))
	}

	statuses, err := c.Messages.ReadStatuses(ctx, keys)
	if err != nil {
		return nil, err
	}

	logs := map[int32]*redisstream.PartitionStatus{}
	for p := range statuses {
		status := &statuses[p]
		if status.Err != nil {
			return nil, fmt.Errorf("read partition %d: %w", p, status.Err)
		}
		if status.Exists && status.TopicID == (partition.Ref{ID: c.Topic.ID}).TopicID() {
			logs[int32(p)] = status
		}
	}
	return logs, nil
}

// Await follows an erasure, or a later one that replaces it, and returns the state in which it is done. If ctx ends
// first, it returns nil and the error of its last attempt to read the table.
func (c *Client) Await(
	ctx context.Context, e *expunge.Erasure, grace time.Duration, progress func(string),
) (_ *tables.State, failure error) {
	// The request for a copy wakes the worker. In case it is lost, reported activity makes the worker read an idle table at its
	// next tick.
	stream := activity.RedisStream{Client: c.Messages.Client}
	_ = activity.RequestCopy(ctx, stream, c.Namespace, c.Topic.ID)
	reporter := activity.NewReporter(stream, c.Namespace, "erase")

	for {
		s, err := c.Table.State(ctx)
		if ctx.Err() != nil {
			return nil, failure
		}
		failure = err
		if err == nil {
			failure = c.follow(ctx, e, expunge.ErasureOf(s), grace)
		}
		if failure == nil && e.Stage == expunge.StageDone {
			return s, nil
		}
		if e.Stage == expunge.StageRequested {
			reporter.Touch(partition.Ref{Topic: c.Topic.Name, ID: c.Topic.ID})
			_ = reporter.Flush(ctx)
		}
		progress(DescribeStage(e, failure))
		wait.Sleep(ctx, pollEvery)
	}
}

// follow updates an erasure from the stored one. An external catalog lets a worker's progress overwrite a new request,
// which is then made again.
func (c *Client) follow(ctx context.Context, e *expunge.Erasure, stored expunge.Erasure, grace time.Duration) error {
	if stored.RequestedMs < e.RequestedMs {
		var err error
		stored, _, err = c.Request(ctx, grace)
		if err != nil {
			return err
		}
	}
	*e = stored
	return nil
}

// DescribeStage tells the operator what an erasure is waiting for. failure is the error that Await has returned.
func DescribeStage(e *expunge.Erasure, failure error) string {
	if failure != nil {
		return "the table cannot be read: " + failure.Error()
	}
	if e.Stage == expunge.StageRequested && e.Waiting == "" {
		return "no storage worker has begun: one does so at its next tick"
	}
	return cmp.Or(e.Waiting, "the storage worker has reached the stage "+string(e.Stage))
}
