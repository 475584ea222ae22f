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
	"github.com/korvet-io/korvet/internal/recovery/backup"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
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
	// TableAhead means that a table was seen with later settings than Redis, which the backup may lack too.
	TableAhead bool
}

// Outcome is the result of one attempt to catch up.
type Outcome struct {
	// Compared is set once the store was read and its schemas are in Redis, even if a later step failed.
	Compared bool
	// Unsettled has the topics that Redis may still have forgotten something of, as metadata.TableName spells them.
	Unsettled map[string]bool
}

// attempt is one run of a CatchUp.
type attempt struct {
	*CatchUp
	listing  backup.Listing
	progress backup.Progress
	redis    *metadata.StoredState
	saved    *backup.State // nil if the backup was not needed, or there is none of this generation
	savedAt  string        // its location

	mu         sync.Mutex               // guards what follows
	tables     map[string]*remote.Found // by the name of each folder in the store; nil if it has not been read
	unsettled  map[string]bool
	unreadable []error
	notes      []backup.Note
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
	if err := a.read(ctx); err != nil {
		return outcome, err
	}
	if err := a.restoreFormat(ctx); err != nil {
		return outcome, err
	}
	errSchemas := a.restoreSchemas(ctx)
	err := a.restoreHashes(ctx)
	if err == nil { // restored topics must not meet an outdated default retention
		err = a.restoreTopics(ctx)
	}
	if err == nil {
		err = a.restoreGroups(ctx)
	}
	err = errors.Join(errSchemas, err, a.report(ctx), c.Live.Heartbeat(ctx))
	if err == nil && a.behindBackup() {
		err = a.backupRedis().CaughtUp(ctx, c.Generation, a.progress.Number, a.saved.Number)
	}
	outcome.Compared = errSchemas == nil
	return outcome, errors.Join(err, errors.Join(a.unreadable...))
}

// list lists the store, and then reads Redis. Redis learns of a table or a backup before the store does, so whatever
// it lacks in this order, it has forgotten.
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
	a.redis, err = a.Metadata.ReadState(ctx)
	return err
}

// read reads as much of the store as is needed to tell what Redis has forgotten. If Redis knows the newest backup and
// every table, that is nothing.
func (a *attempt) read(ctx context.Context) error {
	behind := a.listing.Number > a.progress.Number
	noBackup := a.IgnoreBackups || a.listing.Number == 0 || a.progress.Failure != ""
	readAll := behind || noBackup || a.TableAhead || a.hasUncheckedTopic()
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
	return a.readRedis(ctx) // so that no change made meanwhile looks forgotten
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
	found, err := a.Archive().Newest(ctx, a.ClusterID)
	if err != nil || found.State == nil || found.Generation != a.Generation {
		return err
	}
	a.saved, a.savedAt = found.State, found.Location
	a.progress, err = a.backupRedis().Progress(ctx)
	if err != nil || !a.behindBackup() {
		return err
	}
	if location, err := a.Archive().Save(ctx, a.saved); err == nil { // a full or read-only store is no obstacle
		a.savedAt = location
	}
	a.Log.Warn("Redis is older than the newest backup: restoring what it has forgotten", "backup", a.savedAt)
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

// mayBecomeReadable reports whether a table failed to be read for a reason that passes.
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
		a.notes = append(a.notes, backup.Note{Problem: problem, Fix: fix})
	}
}

// maxNotes bounds the report in Redis. The log has all notes.
const maxNotes = 100

func (a *attempt) report(ctx context.Context) error {
	if len(a.notes) == 0 {
		return nil
	}
	report := backup.RewindReport{Generation: a.Generation, Time: time.Now().UTC(), Notes: a.notes}
	return a.backupRedis().SetRewindReport(ctx, report)
}
