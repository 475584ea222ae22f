package lookup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	// tailReaders is how many partitions of a topic a refresh reads at a time.
	tailReaders = 4
	// requestEvery is the least time between two requests for a copy of a topic.
	requestEvery = 5 * time.Second
)

// index is what this process knows about the keys of the topic with a name. One refresh at a time changes it.
type index struct {
	finder  *Finder
	name    string
	account *account
	step    atomic.Value // a string that says what the refresh is doing

	topic      *metadata.Topic
	table      tableIndex
	partitions []*partitionIndex

	hadOpen     bool // the last attempt has found an open transaction
	requestedAt time.Time
}

// view is a topic as one refresh found it. It never changes.
type view struct {
	topic      *metadata.Topic
	table      *tableVersion // nil if the topic has no table
	partitions []partitionView
	committing map[int64]bool // the producers whose commits were decided before the logs were read
}

// partitionView has the table's rows from an offset on, followed by the tail.
type partitionView struct {
	log   *partitionLog
	tail  tail
	files []*tableFile
}

func newIndex(f *Finder, name string) *index {
	x := &index{finder: f, name: name, account: &account{memory: f.memory}}
	x.step.Store("waiting")
	return x
}

func (x *index) currentStep() string { return x.step.Load().(string) }

// refresh keeps its progress if it fails.
func (x *index) refresh(ctx context.Context) (*view, error) {
	for {
		v, err := x.attempt(ctx)
		x.account.settle(x.bytes())
		if !errors.Is(err, errRepeat) {
			return v, err
		}
	}
}

func (x *index) attempt(ctx context.Context) (*view, error) {
	x.step.Store("waiting for Redis")
	if err := x.followTopic(ctx); err != nil {
		return nil, err
	}

	// The table is read before the logs. In the other order, a copy in between could make the table end above the logs
	// as they were read, which looks like a Redis that has lost records.
	x.step.Store("reading the table's metadata from the object store")
	if err := x.readTable(ctx); err != nil {
		return nil, err
	}

	x.step.Store("waiting for Redis and its replicas")
	committing, err := x.readLogs(ctx)
	if err != nil {
		return nil, err
	}
	x.account.settle(x.bytes())

	x.step.Store("indexing the table's files in the object store")
	if err := x.indexFiles(ctx); err != nil {
		return nil, err
	}

	x.step.Store("indexing the records in Redis")
	if err := x.extendTails(ctx); err != nil {
		return nil, err
	}

	// A topic that is created again has the same keys in Redis, and one that gets a table loses records to it.
	x.step.Store("waiting for Redis")
	now, err := x.currentTopic(ctx)
	if err != nil {
		return nil, err
	}
	if now.ID != x.topic.ID || now.Version != x.topic.Version {
		return nil, errRepeat
	}
	return x.view(committing), nil
}

func (x *index) currentTopic(ctx context.Context) (*metadata.Topic, error) {
	f := x.finder
	if err := f.Topics.RefreshTopics(ctx); err != nil {
		return nil, err
	}
	if f.Held != nil && f.Held(x.name) {
		return nil, fmt.Errorf("%w: Redis is being compared with the object store", errUnsettled)
	}
	return f.Topics.Topic(ctx, x.name)
}

// followTopic reads the topic's settings, and forgets what belongs to an earlier topic of its name.
func (x *index) followTopic(ctx context.Context) error {
	topic, err := x.currentTopic(ctx)
	if err != nil {
		return err
	}
	if !topic.Config.Compact {
		return ErrNotCompacted
	}

	if x.topic != nil && (x.topic.ID != topic.ID || x.topic.Partitions > topic.Partitions) {
		x.table = tableIndex{}
		x.partitions = nil
	}
	x.topic = topic
	for len(x.partitions) < int(topic.Partitions) {
		x.partitions = append(x.partitions, &partitionIndex{})
	}
	return nil
}

// extendTails indexes the records that the tails lack.
func (x *index) extendTails(ctx context.Context) error {
	var sawGap atomic.Bool
	var readers errgroup.Group
	readers.SetLimit(tailReaders)
	for _, p := range x.partitions {
		if !p.needsReading(x.account) {
			continue
		}
		readers.Go(func() error {
			gap, err := p.catchUp(ctx, x.account, x.finder.chunkRecords)
			if gap {
				sawGap.Store(true)
			}
			return p.log.wrap(err)
		})
	}
	if err := readers.Wait(); err != nil {
		return err
	}
	x.requestCopyIfShort(ctx)

	// Compaction in Redis may have made a gap just now, because of a record beyond the ends that this attempt has read.
	if sawGap.Load() && !x.topic.Config.CompactsInTable() {
		return errRepeat
	}
	return nil
}

// requestCopyIfShort has the worker copy tails that the index has no room for, since a table's rows need half as much.
func (x *index) requestCopyIfShort(ctx context.Context) {
	f := x.finder
	if f.Tier == nil || !x.topic.Config.RemoteStorage || f.now().Sub(x.requestedAt) < requestEvery {
		return
	}
	if slices.ContainsFunc(x.partitions, func(p *partitionIndex) bool { return !p.tail.indexed() }) {
		x.requestedAt = f.now()
		_ = f.RequestCopy(ctx, x.topic) // A later refresh repeats a request that has failed.
	}
}

func (x *index) view(committing map[int64]bool) *view {
	v := &view{
		topic: x.topic, table: x.table.version, committing: committing,
		partitions: make([]partitionView, len(x.partitions)),
	}
	for i, p := range x.partitions {
		v.partitions[i] = partitionView{log: p.log, tail: p.tail, files: x.table.files[int32(i)]}
	}
	return v
}

func (x *index) bytes() int64 {
	bytes := x.table.bytes
	for _, p := range x.partitions {
		bytes += p.tail.bytes()
	}
	return bytes
}
