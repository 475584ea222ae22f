// Package upkeep maintains the tables of the remote tier. It applies retention, expires snapshots, merges small files
// and deletes unreferenced files.
package upkeep

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/splitkeys"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// AppendTimes finds records in the remote tier by append time; remote.Reader implements it. It is safe for concurrent
// use.
type AppendTimes interface {
	// SeekAppend returns the first offset at or after from whose record was appended at time ms or later, or the
	// table's end if there is none.
	SeekAppend(ctx context.Context, ref partition.Ref, ms, from int64) (int64, error)
	// AfterAppend returns the offset after the last record at or after from that was appended before time ms, or from.
	AfterAppend(ctx context.Context, ref partition.Ref, ms, from int64) (int64, error)
}

// Redis is the local tier; redisstream.Store implements it. It is safe for concurrent use.
type Redis interface {
	redisstream.PageReader
	redisstream.AbortReader
	ReadStatuses(ctx context.Context, keys []redisstream.Keys) ([]redisstream.PartitionStatus, error)
	Seek(ctx context.Context, stream string, offset int64) (redisstream.ID, bool, error)
	RaiseTiered(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, end int64) (int64, error)
	RaiseLocalStart(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, start int64) error
	RaiseStart(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, start int64) (int64, error)
	Identity() redisio.Identity
}

// Settings configures a Maintainer.
type Settings struct {
	Snapshots cleanup.Rules
	Merge     merge.Rules
	NoMerge   bool          // files that give wrong query results are still rewritten
	NoDelete  bool          // disables reclaim and sweep
	DiskLow   bool          // tables give up their earlier snapshots, and small files are not merged
	OrphanAge time.Duration // the age at which an unreferenced file is deleted
}

// Observer receives the maintainer's metrics. Its methods must not block.
type Observer interface {
	// TablesKept reports each topic's number of snapshots, data files and delete files, and the bytes of its data
	// files.
	TablesKept(snapshots, files, deletes, bytes map[string]int64)
	// MisfitsOpen reports how many kinds of misfits make korvet's SQL refuse queries of each topic's table.
	MisfitsOpen(kinds map[string]int64)
	// UpkeepDone counts the files that an operation removed or rewrote. operation is drop, trim, expire, reclaim,
	// sweep, merge or compact.
	UpkeepDone(operation string, files int)
	// UpkeepFailed counts a failure that a later tick will retry.
	UpkeepFailed(operation string)
}

// Dependencies holds the components that a Maintainer uses.
type Dependencies struct {
	Redis    Redis
	Replicas replicas.Confirmer                          // may be nil
	Tables   func(topic uuid.UUID) (*tables.Table, bool) // returns false if the topic has no table
	Times    AppendTimes
	Settings func() Settings // returns the current settings
	Observer Observer
	Log      *slog.Logger
	Events   lifecycle.Events // may be nil
	Now      func() time.Time // the object store's clock; nil means time.Now
	Keys     KeyObserver      // may be nil
	// RestoreSettings asks for the topics' settings to be restored from their tables. It must not block, and may be nil.
	RestoreSettings func()
	// CompactRules is copying.Copier's method. If it is nil, dirty rows stay.
	CompactRules func(*metadata.Topic, *tables.State, []tick.Target) *compact.Rules
	// Erase continues a table's running erasure, with the settings for that table. It may be nil.
	Erase func(context.Context, *Job, Settings) error
	// Hold keeps the files of earlier versions during a backup.
	Hold metadata.FileHold
	// Speed, if above 1, divides the intervals between a table's merges and cleanups. Only tests set it.
	Speed int

	// Expire and Merge change a table. Unless a test observes them, they are nil, and New sets the table's own.
	Expire ExpireFunc
	Merge  MergeFunc
}

// ExpireFunc removes snapshots from a table's history, and returns their number.
type ExpireFunc func(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, r cleanup.Rules,
) (*tables.State, int, error)

// MergeFunc rewrites a bounded number of a table's files.
type MergeFunc func(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, r merge.Rules,
) (*tables.State, merge.Result, error)

// Maintainer applies retention to the remote tier and maintains its tables. Its in-memory state only saves requests and
// delays deletions, so any process can take over.
type Maintainer struct {
	Dependencies
	now func() time.Time // the clock of the schedule, which runs Speed times as fast as Now

	running sync.WaitGroup
	mu      sync.Mutex
	busy    bool
	next    func() // the round of the latest tick, until it starts
	// Only the running round accesses the remaining fields.
	rounds int
	topics map[uuid.UUID]*topicState
}

// topicState is a Maintainer's in-memory state for one topic.
type topicState struct {
	fence       int64
	identity    redisio.Identity
	stableSince time.Time // when fence or identity last changed
	poll        bool      // this round checks for commits of other processes
	whole       bool      // see checkWhole
	polled      time.Time // when the last round reached this topic, by the local clock

	warnings                          loggedWarnings
	trims                             trimState
	idleMerge                         mergeInput      // see historyMerger
	nextReclaim, nextSweep, nextMerge time.Time       // when each operation is next due
	nextLightMerge                    time.Time       // light partitions are not merged before this time
	nextRepair                        time.Time       // a failed rewrite is not retried before this time
	lastMaintained                    time.Time       // when its files were last maintained
	unreadable                        map[string]bool // locations of the files that merges skip
	nextReread                        time.Time       // when the unreadable files are tried again
	failed, filesFailed               string          // the last logged failures of maintainTable and maintainFiles
	trimFailed, deletesFailed         string          // the same for the steps whose failure blocks no other step
	// The table's size when it was last read.
	snapshots, files, deletes, bytes int64
	keys                             *keyCounts // nil unless the topic is compacted
	compactFailed                    string     // the last logged failure of compact
	shedStart                        int64      // see cleanup.Freed
	erasureFailed                    string     // the last logged failure of Erase
	shedFailed                       string     // the last logged failure of shed

	clusterCheck clusterCheck
	splitKeys    splitkeys.Index // see compact.SplitKeyRules
}

// New returns a Maintainer.
func New(d Dependencies) *Maintainer {
	m := &Maintainer{Dependencies: d, topics: map[uuid.UUID]*topicState{}}
	if m.Now == nil {
		m.Now = time.Now
	}
	m.now = accelerate(m.Now, m.Speed)

	if m.Expire == nil {
		m.Expire = cleanup.Expire
	}
	if m.Merge == nil {
		m.Merge = merge.Run
	}
	return m
}

// Job describes a topic with a table, as of one tick.
type Job struct {
	Topic      *metadata.Topic
	Fence      int64       // the fencing token of the worker's lease
	Partitions []Partition // none before the topic is first used
	Unused     []int32     // the partitions without a log; one that is in neither list could not be read
	// Changed is called after a write to a partition's registry, and Fenced when Fence was refused. Both may be nil.
	Changed func(partition.Ref)
	Fenced  func()
	// Wake asks the worker to drop segments before its next tick. It may be nil.
	Wake func(...partition.Ref)
	// ActiveUntil is the local time until which the first partition may have changed. Brokers report it after an
	// engine's commit.
	ActiveUntil time.Time
}

func (j *Job) changed(p *Partition) {
	if j.Changed != nil {
		j.Changed(p.Ref)
	}
}

// Partition is an existing partition of a job's topic.
type Partition struct {
	tick.Target
	// OpenBytes is the open segment's size in Redis. SealedBytes holds the sealed segments' sizes, by segment number.
	OpenBytes   int64
	SealedBytes map[int64]int64
}

// Maintain starts a round over all topics with tables. It does not wait, because the object store may be slow. If a
// round is still running, it cuts its file maintenance short and the new round follows it.
func (m *Maintainer) Maintain(ctx context.Context, jobs []Job) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.next = func() { m.round(ctx, jobs) }
	if m.busy {
		return
	}
	m.busy = true
	m.running.Go(func() {
		for round := m.takeNext(); round != nil; round = m.takeNext() {
			round()
		}
	})
}

func (m *Maintainer) takeNext() func() {
	m.mu.Lock()
	defer m.mu.Unlock()
	round := m.next
	m.next = nil
	m.busy = round != nil
	return round
}

func (m *Maintainer) roundWaits() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.next != nil
}

// Wait returns when no round is running.
func (m *Maintainer) Wait() { m.running.Wait() }

// polledTables is how many idle tables a round checks for commits by engines, in turn. Each check is a command to
// Redis.
const polledTables = 32

// round applies retention and snapshot expiry to all tables, then maintains their files. A failure in one table does
// not stop the others.
func (m *Maintainer) round(ctx context.Context, jobs []Job) {
	m.rounds++
	var ready []*Job
	exists := map[uuid.UUID]bool{}
	snapshots, bytes := map[string]int64{}, map[string]int64{}
	files, deletes := map[string]int64{}, map[string]int64{}
	misfits := map[string]int64{}
	shards := replicas.NewShards(m.Replicas, 1)
	for i := range jobs {
		job := &jobs[i]
		table, ok := m.Tables(job.Topic.ID)
		if !ok {
			continue
		}
		exists[job.Topic.ID] = true
		topic := m.topics[job.Topic.ID]
		if topic == nil {
			topic = &topicState{unreadable: map[string]bool{}, nextMerge: m.now().Add(mergeEvery)}
			topic.nextLightMerge = m.now().Add(lightMergePause)
			m.topics[job.Topic.ID] = topic
		}
		pollEvery := (len(jobs)-1)/polledTables + 1 // in rounds
		topic.poll = (i+m.rounds)%pollEvery == 0 || job.ActiveUntil.After(topic.polled)
		topic.polled = time.Now()
		m.trackOwnership(topic, job.Fence)
		if err := job.confirm(ctx, shards); err != nil {
			m.report(job.Topic.Name, &topic.failed, "table", err)
			continue
		}
		operation, err := m.maintainTable(ctx, table, job, topic)
		if s := m.Settings(); s.DiskLow && !s.NoDelete { // also after a failure, which a full disk may have caused
			err = errors.Join(err, m.reportStep(ctx, job, &topic.shedFailed, "reclaim", m.shed(ctx, table, job, topic)))
		}
		if ctx.Err() != nil {
			return
		}
		if job.fenced(err) {
			continue
		}
		m.report(job.Topic.Name, &topic.failed, operation, err)
		if err == nil {
			ready = append(ready, job)
		}
		name := job.Topic.Name
		snapshots[name] = topic.snapshots
		files[name] = topic.files
		deletes[name] = topic.deletes
		bytes[name] = topic.bytes
		misfits[name] = topic.warnings.refusing
	}
	for id := range m.topics {
		if !exists[id] {
			delete(m.topics, id)
		}
	}
	m.Observer.TablesKept(snapshots, files, deletes, bytes)
	m.Observer.MisfitsOpen(misfits)
	m.reportKeys(jobs)
	m.maintainInTurn(ctx, ready)
}

// confirm waits until the replicas have the job's log starts. Rows must not leave the table for a trim that a failover
// undoes.
func (j *Job) confirm(ctx context.Context, shards *replicas.Shards) error {
	for i := range j.Partitions {
		if err := shards.Wait(ctx, j.Partitions[i].Identity); err != nil {
			return err
		}
	}
	return nil
}

// fenced reports whether an error means that another worker has taken over the topic.
func (j *Job) fenced(err error) bool {
	fenced := errors.Is(err, tables.ErrFenced) || errors.Is(err, redisstream.ErrFenced)
	if fenced && j.Fenced != nil {
		j.Fenced()
	}
	return fenced
}

// trackOwnership records when the topic's lease or the Redis instance last changed.
func (m *Maintainer) trackOwnership(t *topicState, fence int64) {
	if identity := m.Redis.Identity(); fence != t.fence || identity != t.identity {
		t.fence, t.identity = fence, identity
		t.stableSince = m.now()
		t.poll = true
		t.whole = false
	}
}

// report counts a failure and logs it unless it repeats the last one. It also logs the recovery.
func (m *Maintainer) report(name string, logged *string, operation string, err error) {
	message := ""
	if err != nil {
		message = operation + ": " + err.Error()
		m.Observer.UpkeepFailed(operation)
	}
	switch {
	case message == *logged:
	case message != "":
		m.Log.Warn("table maintenance failed: trying again at a later tick", "topic", name, "operation", operation,
			"error", err)
	default:
		m.Log.Info("table maintenance works again", "topic", name)
	}
	*logged = message
}
