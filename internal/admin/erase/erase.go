// Package erase asks the storage worker to remove the bytes of a table's deleted rows, waits for it, and finds the
// places that may still hold them. See docs/adr/erasure.md.
package erase

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/wait"
)

// The places that may hold erased rows after the worker has finished, or while it has not.
const (
	PlaceWorker      = "worker"
	PlaceRecords     = "records"
	PlaceCheck       = "check"
	PlaceUnreadable  = "unreadable"
	PlaceTombstones  = "tombstones"
	PlaceColumns     = "columns"
	PlaceRefs        = "refs"
	PlaceL0          = "l0"
	PlaceStore       = "store"
	PlaceRedisFiles  = "redis-files"
	PlaceDeadLetters = "dead-letters"
	PlaceMirror      = "mirror"
)

// Acceptable lists the places that an operator may declare to be dealt with.
var Acceptable = []string{
	PlaceRecords, PlaceCheck, PlaceUnreadable, PlaceTombstones, PlaceColumns, PlaceRefs, PlaceL0, PlaceStore,
	PlaceRedisFiles, PlaceDeadLetters, PlaceMirror,
}

// correctTheCheck is the advice for a search that could not have matched.
const correctTheCheck = "correct --filter or --search, and repeat the command; if the topic has no such record, " +
	"give --accept " + PlaceCheck

// repeatForLonger is the advice for a command that was stopped.
const repeatForLonger = "repeat it, if need be with a longer --timeout"

// pollEvery is how often the table is read while the worker has work to do.
const pollEvery = time.Second

// Remainder is a place that may still hold erased rows.
type Remainder struct {
	Place    string `json:"place"`
	What     string `json:"what"`
	Ends     string `json:"ends"`               // how it ends
	EndsMs   int64  `json:"ends_at,omitempty"`  // about when, if it ends by itself
	Where    string `json:"where,omitempty"`    // SQL that selects the first maxNamedRows rows
	Accepted bool   `json:"accepted,omitempty"` // it does not count against Report.Complete
}

// Report is the state of an erasure.
type Report struct {
	Topic       string       `json:"topic"`
	Complete    bool         `json:"complete"`
	RequestedMs int64        `json:"requested"` // it covers the rows that were deleted before
	Stage       tables.Stage `json:"stage"`
	Rewritten   int          `json:"files_rewritten"`
	Deleted     int          `json:"files_deleted"`
	RedisFiles  []string     `json:"redis_rewritten"` // the servers whose files on disk were written anew
	Searched    bool         `json:"searched"`        // the table's records were compared with Options.Search
	Proven      bool         `json:"search_proven"`   // it has matched where rows were deleted
	Remaining   []Remainder  `json:"remaining"`
}

// Options adjust an erasure.
type Options struct {
	Grace    time.Duration // for running queries
	Accept   []string      // of Acceptable
	Search   Search
	Progress func(string)
}

// Target is a topic with its table, and what surrounds them.
type Target struct {
	Namespace string
	Topic     *metadata.Topic
	Topics    []*metadata.Topic // all, with resolved settings
	Table     *tables.Table     // its chain must keep the version hint, from which the worker learns of the request
	Store     objstore.Store
	Folder    string // the namespace's, in the store
	Messages  *redisstream.Store
	// Servers returns the Redis servers that hold records, primaries first.
	Servers              func(context.Context) ([]Server, error)
	UploadEpoch, L0Grace time.Duration
}

// Run requests an erasure and waits for it. If ctx ends first, the worker continues, and the report says how far it is.
func (t *Target) Run(ctx context.Context, o Options) (*Report, error) {
	r := &Report{Topic: t.Topic.Name, RedisFiles: []string{}, Remaining: []Remainder{}}
	places := &survey{Target: t, options: &o, check: newCheck(o.Search), report: r}
	proceed, err := places.trySearch(ctx)
	if !proceed {
		return r, err
	}

	e, logEnds, err := t.request(ctx, o.Grace)
	if err != nil {
		return nil, err
	}
	s, failure := t.await(ctx, &e, &o)

	// The search reads only the table. If the request has joined an earlier erasure, newer records may not be there yet.
	if s != nil && !o.Search.isEmpty() && !e.Covers(s, logEnds) {
		e, _, err = t.request(ctx, o.Grace)
		if err != nil {
			return nil, err
		}
		s, failure = t.await(ctx, &e, &o)
	}

	r.RequestedMs = cmp.Or(e.SinceMs, e.RequestedMs)
	r.Stage = e.Stage
	r.Rewritten, r.Deleted = e.Rewritten, e.Deleted
	places.state, places.erasure = s, &e
	if s == nil {
		places.add(PlaceWorker, describeStage(&e, failure),
			"the storage worker continues by itself; repeat the command to wait for it")
		return r, nil
	}

	err = places.run(ctx)
	if ctx.Err() != nil {
		places.add(PlaceWorker, "the command was stopped before it had checked the table and rewritten Redis's files",
			repeatForLonger)
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	return r, t.conclude(ctx, r, e, o.Accept)
}

// conclude decides whether an erasure is complete, and records that in the table.
func (t *Target) conclude(ctx context.Context, r *Report, e tables.Erasure, accepted []string) error {
	r.Complete = true
	for i := range r.Remaining {
		left := &r.Remaining[i]
		left.Accepted = slices.Contains(accepted, left.Place)
		r.Complete = r.Complete && left.Accepted
	}

	var err error
	eraser := tables.Eraser{Table: t.Table}
	if r.Complete {
		err = eraser.Close(ctx, e)
	} else {
		err = eraser.Save(ctx, 0, &e, nil) // for its FirstCut
	}

	// After a conflict, the next erasure of the same deletions only counts from an earlier time.
	if err != nil && !errors.Is(err, tables.ErrReplaced) && !errors.Is(err, tables.ErrConflict) {
		return fmt.Errorf("record the end of the erasure: %w", err)
	}
	return nil
}

// request begins or joins an erasure. It also returns the partitions' ends in Redis.
func (t *Target) request(ctx context.Context, grace time.Duration) (tables.Erasure, map[int32]int64, error) {
	statuses, err := t.readLogs(ctx)
	if err != nil {
		return tables.Erasure{}, nil, err
	}

	ends := map[int32]int64{}
	now := time.Now()
	for p, status := range statuses {
		ends[p] = redisstream.EndOffset(status.LastSeq)
		now = time.UnixMilli(int64(status.Now)) // the clock of append times and upload epochs
	}

	for {
		e, err := tables.Eraser{Table: t.Table}.Request(ctx, now, grace, ends)
		if !errors.Is(err, tables.ErrConflict) || ctx.Err() != nil { // After a conflict, a copy has committed first.
			return e, ends, err
		}
		wait.Sleep(ctx, pollEvery/10)
	}
}

// readLogs returns the status of the partitions that exist in Redis.
func (t *Target) readLogs(ctx context.Context) (map[int32]*redisstream.PartitionStatus, error) {
	keys := make([]redisstream.Keys, t.Topic.Partitions)
	for p := range keys {
		keys[p] = redisstream.NewKeys(t.Namespace, t.Topic.Name, int32(p))
	}

	statuses, err := t.Messages.ReadStatuses(ctx, keys)
	if err != nil {
		return nil, err
	}

	logs := map[int32]*redisstream.PartitionStatus{}
	for p := range statuses {
		status := &statuses[p]
		if status.Err != nil {
			return nil, fmt.Errorf("read partition %d: %w", p, status.Err)
		}
		if status.Exists && status.TopicID == (partition.Ref{ID: t.Topic.ID}).TopicID() {
			logs[int32(p)] = status
		}
	}
	return logs, nil
}

// await follows an erasure, or a later one that replaces it, and returns the state in which it is done. If ctx ends
// first, it returns nil and the error of its last attempt to read the table.
func (t *Target) await(ctx context.Context, e *tables.Erasure, o *Options) (_ *tables.State, failure error) {
	// Reported activity makes the worker read an idle table at its next tick. Without it, that takes longer.
	reporter := activity.NewReporter(activity.RedisStream{Client: t.Messages.Client}, t.Namespace, "erase")
	for {
		s, err := t.Table.State(ctx)
		if ctx.Err() != nil {
			return nil, failure
		}
		failure = err
		if err == nil {
			failure = t.follow(ctx, e, s.Erasure(), o.Grace)
		}
		if failure == nil && e.Stage == tables.StageDone {
			return s, nil
		}
		if e.Stage == tables.StageRequested {
			reporter.Touch(partition.Ref{Topic: t.Topic.Name, ID: t.Topic.ID})
			_ = reporter.Flush(ctx)
		}
		o.Progress(describeStage(e, failure))
		wait.Sleep(ctx, pollEvery)
	}
}

// follow updates an erasure from the stored one. An external catalog lets a worker's progress overwrite a new request,
// which is then made again.
func (t *Target) follow(ctx context.Context, e *tables.Erasure, stored tables.Erasure, grace time.Duration) error {
	if stored.RequestedMs < e.RequestedMs {
		var err error
		stored, _, err = t.request(ctx, grace)
		if err != nil {
			return err
		}
	}
	*e = stored
	return nil
}

func describeStage(e *tables.Erasure, failure error) string {
	if failure != nil {
		return "the table cannot be read: " + failure.Error()
	}
	if e.Stage == tables.StageRequested && e.Waiting == "" {
		return "no storage worker has begun: one of version 0.5.0 or later does so at its next tick"
	}
	return cmp.Or(e.Waiting, "the storage worker has reached the stage "+string(e.Stage))
}
