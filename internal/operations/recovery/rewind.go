package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// CatchUp gives a Redis that is older than the object store what it has forgotten, while brokers run. Every step is
// conditional, so several processes may run it at once, and it changes nothing in a Redis that is current. See
// docs/adr/redis-loss.md.
type CatchUp struct {
	Source
	Target
	// Live is the process's own view of the metadata. It is current when Run returns.
	Live                  *metadata.Store
	Schemas               *schemastore.Store
	ClusterID, Generation string
	Log                   *slog.Logger
	Audit                 *audit.Log
	// TableAhead means that a table was seen with later settings than Redis, which the backup may lack too.
	TableAhead bool
}

// Outcome is the result of one attempt to catch up.
type Outcome struct {
	// Compared is set once every topic was examined and the store's schemas are in Redis, even if a later step failed.
	Compared bool
	// Unsettled has the topics that Redis may still have forgotten something of, as metadata.TableName spells them.
	Unsettled map[string]bool
}

// attempt is one run of a CatchUp.
type attempt struct {
	*CatchUp
	listing  recoveryfile.Listing
	progress recoveryfile.Progress
	redis    *metadata.StoredState
	saved    *recoveryfile.State // nil if the backup was not needed, or there is none of this generation
	savedAt  string              // its location
	examined bool                // restoreTopics has looked at every topic

	mu         sync.Mutex               // guards what follows
	tables     map[string]*remote.Found // by the name of each folder in the store; nil if it has not been read
	unsettled  map[string]bool
	unreadable []error
	notes      []recoveryfile.Note
}

// Run makes one attempt. It calls answered as soon as the store and Redis have responded. After an error, the caller
// should try again.
func (c *CatchUp) Run(ctx context.Context, answered func()) (Outcome, error) {
	a := &attempt{CatchUp: c, tables: map[string]*remote.Found{}, unsettled: map[string]bool{}}
	outcome := Outcome{Unsettled: a.unsettled}
	if err := a.list(ctx); err != nil {
		return outcome, err
	}
	answered()

	err := a.read(ctx)
	a.holdOutdatedTopics()
	if err != nil {
		return outcome, err
	}

	// The storage format comes first, so that an earlier release never finds restored data that it would misread.
	if err := a.restoreFormat(ctx); err != nil {
		return outcome, err
	}

	// The dynamic settings precede the topics: a restored topic that met an outdated default retention could lose its
	// records. The topics precede the groups, because commits are restored only for topics that exist. A failure with
	// the schemas holds up none of them.
	errSchemas := a.restoreSchemas(ctx)
	err = a.restoreHashes(ctx)
	if err == nil {
		err = a.restoreTopics(ctx)
	}
	if err == nil {
		err = a.restoreGroups(ctx)
	}

	// The heartbeat reloads this process's caches. Without it, the callers that are released would use the rewound
	// state.
	err = errors.Join(errSchemas, err, a.report(ctx), c.Live.Heartbeat(ctx))

	// The backup's number is recorded last. Redis then no longer looks older than the backup, so a step that had failed
	// might never be repeated, and the next backup would lack its data.
	if err == nil && a.behindBackup() {
		err = a.backupRedis().CaughtUp(ctx, c.Generation, a.progress.Number, a.saved.Number)
		a.audit("restore", "recovery-file", a.savedAt)
	}

	outcome.Compared = errSchemas == nil && a.examined
	return outcome, errors.Join(err, errors.Join(a.unreadable...))
}

// list lists the store, and then reads Redis. A table or a backup is recorded in Redis before it appears in the store,
// so Redis has forgotten any listed one that it lacks. In the other order, a table that was created between the two
// reads would look forgotten.
func (a *attempt) list(ctx context.Context) error {
	var folders []string
	var lists errgroup.Group
	lists.Go(func() (err error) {
		folders, err = remote.TableFolders(ctx, a.Settings, a.Store)
		return err
	})
	lists.Go(func() (err error) {
		a.listing, err = a.Archive().Survey(ctx, a.ClusterID)
		return err
	})
	if err := lists.Wait(); err != nil {
		return err
	}
	for _, location := range folders {
		a.tables[path.Base(location)] = nil
	}
	return a.readRedis(ctx)
}

func (a *attempt) readRedis(ctx context.Context) (err error) {
	a.progress, err = a.backupRedis().Progress(ctx)
	if err != nil {
		return err
	}

	state, err := a.Metadata.ReadState(ctx)
	if err != nil {
		return err
	}
	a.redis = state
	return nil
}

// read reads as much of the store as is needed to tell what Redis has forgotten. If Redis knows the newest backup and
// every table, that is nothing.
func (a *attempt) read(ctx context.Context) error {
	// Reading every table would slow down each failover. It is needed only if there is a sign of a rewind, or no
	// working backup whose number would reveal one.
	behind := a.listing.Number > a.progress.Number
	noBackup := a.IgnoreBackups || a.listing.Number == 0 || a.progress.Failure != ""
	readAll := behind || noBackup || a.TableAhead || a.hasUncheckedTopic()

	// The topic of a table that Redis cannot account for is unsettled from here on. It thus stays held back if the
	// attempt fails before restoreTopics has examined it.
	accounted := a.accountedFolders()
	var folders []string
	for folder := range a.tables {
		if !accounted[folder] {
			a.unsettled[remote.TableName(folder)] = true
		}
		if !accounted[folder] || readAll {
			folders = append(folders, folder)
		}
	}

	// In a Cluster, the shard with the backup's number may not be the one that was rewound.
	needsBackup := behind || len(a.unsettled) > 0 || a.Metadata.Sharded()
	if len(folders) == 0 && !needsBackup {
		return nil
	}
	if needsBackup && !a.IgnoreBackups {
		if err := a.readBackup(ctx); err != nil {
			return err
		}
	}

	err := inParallel(ctx, len(folders), func(ctx context.Context, i int) error {
		a.table(ctx, folders[i])
		return ctx.Err()
	})
	if err != nil {
		return err
	}

	// Redis must be read after the store, as in list. Otherwise a change that has reached a table meanwhile would look
	// forgotten.
	return a.readRedis(ctx)
}

// holdOutdatedTopics marks the topics that have later settings in the store as unsettled. If the attempt fails before
// it has restored them, the storage worker could otherwise delete their records by an outdated retention.
func (a *attempt) holdOutdatedTopics() {
	for _, f := range a.tables {
		if f == nil || f.Err != nil {
			continue
		}
		have := a.redis.Topics[f.Topic]
		if have != nil && have.ID == f.TopicID && f.About.TopicVersion > have.CheckedVersion() {
			a.unsettled[metadata.TableName(f.Topic)] = true
		}
	}

	if a.saved == nil {
		return
	}
	for i := range a.saved.Topics {
		saved := &a.saved.Topics[i]
		if isLaterInBackup(saved, a.redis.Topics[saved.Name]) {
			a.unsettled[metadata.TableName(saved.Name)] = true
		}
	}
}

// isLaterInBackup reports whether the backup has a later version of Redis's topic. Either may be nil.
func isLaterInBackup(saved *recoveryfile.Topic, have *metadata.Topic) bool {
	return saved != nil && have != nil && saved.ID == have.ID && saved.Version > have.CheckedVersion()
}

// hasUncheckedTopic reports whether a topic was changed before Redis could be compared with the store. Once it counts
// as checked, its version no longer shows that its table has later settings.
func (a *attempt) hasUncheckedTopic() bool {
	for _, t := range a.redis.Topics {
		if t.Unchecked != nil {
			return true
		}
	}
	return false
}

// accountedFolders returns the folders of the tables that Redis is deleting, or that belong to its tiered topics.
func (a *attempt) accountedFolders() map[string]bool {
	accounted := map[string]bool{}
	for _, table := range a.redis.Tables {
		topic := a.redis.Topics[table.Topic]
		accounted[path.Base(table.Location)] = topic != nil && topic.ID == table.TopicID &&
			topicconfig.Tiered(topic.Configs)
	}
	for location := range a.redis.Dropped {
		accounted[path.Base(location)] = true
	}
	return accounted
}

func (a *attempt) readBackup(ctx context.Context) error {
	// A backup of another generation is from the other side of a korvet recover, and is no later state of this Redis.
	found, err := a.Archive().Newest(ctx, a.ClusterID)
	if err != nil || found.State == nil || found.Generation != a.Generation {
		return err
	}
	a.saved, a.savedAt = found.State, found.Location

	if err := a.holdTopicsIfDefaultsOutdated(ctx); err != nil {
		return err
	}

	// This backup may have been written after the listing. Against the number read then, it would look like a rewind.
	a.progress, err = a.backupRedis().Progress(ctx)
	if err != nil || !a.behindBackup() {
		return err
	}

	// Later backups will displace this one, so a copy is kept for the operator. A failure is ignored, because a full or
	// read-only store must not prevent the restoration.
	location, err := a.Archive().Save(ctx, a.saved)
	if err == nil {
		a.savedAt = location
	}
	a.Log.Warn("Redis is older than the newest recovery file: restoring what it has forgotten", "backup", a.savedAt)
	return nil
}

// behindBackup reports whether the backup was written after the state that Redis has returned to.
func (a *attempt) behindBackup() bool { return a.saved != nil && a.saved.Number > a.progress.Number }

// table reads the table in a folder once. It returns nil if there is no such folder.
func (a *attempt) table(ctx context.Context, folder string) *remote.Found {
	a.mu.Lock()
	found, listed := a.tables[folder]
	a.mu.Unlock()
	if found != nil || !listed {
		return found
	}
	found = remote.DiscoverAt(ctx, a.Settings, a.Store, a.NamespaceFolder()+folder)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tables[folder] = found
	return found
}

// mayBecomeReadable reports whether a table failed to be read for a reason that may be temporary.
func mayBecomeReadable(f *remote.Found) bool {
	lasting := errors.Is(f.Err, chain.ErrNoTable) || errors.Is(f.Err, chain.ErrCorrupt) ||
		errors.Is(f.Err, chain.ErrForeign)
	return f.State == nil && !lasting
}

// note records something that an operator should check.
func (a *attempt) note(fix, format string, args ...any) {
	problem := fmt.Sprintf(format, args...)
	a.Log.Warn("Redis was older than the object store: "+problem, "fix", fix)
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.notes) < maxNotes {
		a.notes = append(a.notes, recoveryfile.Note{Problem: problem, Fix: fix})
	}
}

// audit records a change that the broker makes, because Redis has forgotten it.
func (a *attempt) audit(action, objectType, object string) {
	a.Audit.Record(audit.ByBroker("rewind").Changed(action, objectType, object))
}

// maxNotes bounds the report in Redis. The log has all notes.
const maxNotes = 100

func (a *attempt) report(ctx context.Context) error {
	if len(a.notes) == 0 {
		return nil
	}
	report := recoveryfile.RewindReport{Generation: a.Generation, Time: time.Now().UTC(), Notes: a.notes}
	return a.backupRedis().SetRewindReport(ctx, report)
}
