package topicrestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// Cluster is the installation to restore into, or the one in a backup.
type Cluster struct {
	recovery.Target
	Store   movestate.Place // without a remote tier, its Folder is empty
	Schemas *schemastore.Store
	// Settings resolves the settings of topics. Run gives it the cluster's dynamic defaults.
	Settings *topicconfig.Schema
}

// Options say what to restore.
type Options struct {
	Topic    string            // in the backup
	Name     string            // in the cluster
	Configs  map[string]string // topic settings that replace the backup's
	Subjects []string          // to restore besides those of the topic
	Warn     func(string)
}

// Restore is one restore of a topic.
type Restore struct {
	Options
	Config *config.Config // of the cluster's brokers
	// Backup is a Redis server with the snapshot, which the restore changes, and a view of the backup's files.
	Backup   Cluster
	View     *repository.View
	Target   Cluster
	Progress *tablecopy.Progress

	source *source
	record *metadata.TopicRestore
	topic  *metadata.Topic        // as it will be created
	table  *tablecopy.TableImport // nil without a table
	result Result
}

// Result describes a restored topic.
type Result struct {
	Topic    string    `json:"topic"`
	ID       uuid.UUID `json:"topic_id"`
	Table    string    `json:"table"` // its name in the catalog; "" if the backup has none
	Logs     []Log     `json:"logs"`
	Subjects []string  `json:"subjects"` // that have got versions
	Groups   []string  `json:"groups"`
}

// Log has the offsets of a restored partition.
type Log struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
}

// Run restores the topic. After an error there is no topic, unless the error says so, and the restore can be repeated.
func (r *Restore) Run(ctx context.Context) (*Result, error) {
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	if err := r.Target.Metadata.BeginTopicRestore(ctx, r.record); err != nil {
		return nil, err
	}

	if err := r.build(ctx); err != nil {
		return nil, errors.Join(r.explainFailure(ctx, err), r.discard(ctx))
	}

	// An interrupt must not leave the topic half created.
	if err := r.commit(context.WithoutCancel(ctx)); err != nil {
		return nil, err
	}
	return &r.result, nil
}

// prepare makes all checks that need no copying. It only abandons earlier attempts, and reserves an id.
func (r *Restore) prepare(ctx context.Context) (err error) {
	r.source, err = readSource(ctx, r.Backup, r.Topic)
	if err != nil {
		return err
	}
	if err := r.checkStore(); err != nil {
		return err
	}
	if _, err := r.planSchemas(ctx); err != nil {
		return err
	}

	if err := r.abandonEarlier(ctx); err != nil {
		return err
	}
	state, err := r.Target.Metadata.ReadState(ctx)
	if err != nil {
		return err
	}

	r.record, err = r.Target.Metadata.NewTopicRestore(ctx, state, r.Name, r.source.topic.Partitions, r.source.table != nil)
	if errors.Is(err, metadata.ErrTopicExists) {
		return fmt.Errorf("topic %s exists: delete it first, or restore the backup's under another name with --as", r.Name)
	}
	if err != nil {
		return err
	}
	if err := r.checkNoView(ctx); err != nil {
		return err
	}
	r.record.Host, _ = os.Hostname() // It only helps an operator to find the command.

	r.topic, err = r.defineTopic(ctx, state.Format)
	if err != nil {
		return err
	}
	r.result = Result{Topic: r.Name, ID: r.topic.ID, Subjects: []string{}, Groups: []string{}}
	return nil
}

func (r *Restore) checkStore() error {
	needsStore := r.source.table != nil || r.source.topic.Config.RemoteStorage
	switch {
	case needsStore && r.Target.Store.Folder == "":
		return fmt.Errorf("topic %s has a table, and this cluster has no remote tier", r.Topic)
	case r.source.table != nil && r.Config.Storage.Remote.Catalog.Type != "korvet":
		return errors.New("a table cannot be restored into a cluster with an external catalog")
	}
	return nil
}

// build writes all of the topic that no client can see.
func (r *Restore) build(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		r.checkName, r.copyTable, r.awaitTableName, r.copyLogs, r.restoreSchemas, r.restoreGroups, r.confirmLogs,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *Restore) copyTable(ctx context.Context) error {
	if r.source.table == nil {
		return nil
	}
	properties, err := tables.TopicProperties(r.topic.Partitions, r.topic.Configs, r.topic.Version)
	if err != nil {
		return err
	}

	r.table = &tablecopy.TableImport{
		Source: r.Backup.Store, Target: r.Target.Store,
		Table: r.source.table, Location: r.record.Table(r.Target.Store.Folder).Location,
		Identity: tablecopy.Identity{
			UUID: uuid.NewString(), Topic: tables.Incarnation{Topic: r.Name, ID: r.topic.ID.String()}, Properties: properties,
		},
		CheckRun: r.checkRecord, Check: r.View.Check, Progress: r.Progress,
	}
	return r.table.CopyFiles(ctx)
}

// commit creates the topic. Removing the record comes first, because that keeps another run from deleting the data.
func (r *Restore) commit(ctx context.Context) error {
	redis := r.Target.Metadata
	removed, err := redis.EndTopicRestore(ctx, r.record)
	if !removed {
		return errors.Join(cmp.Or(err, r.checkName(ctx), errTakenOver), r.discard(ctx))
	}

	if err := r.create(ctx); err != nil {
		return r.settleFailedCommit(ctx, err)
	}
	if err := redis.ConfirmTopics(ctx); err != nil {
		return fmt.Errorf("topic %s is restored, but a failover of Redis could undo that: %w", r.Name, err)
	}
	return r.nameTable(ctx)
}

func (r *Restore) create(ctx context.Context) error {
	if r.table != nil {
		if err := r.table.Publish(ctx); err != nil {
			return fmt.Errorf("write the table's metadata: %w", err)
		}
		if _, err := r.Target.Metadata.Table(ctx, r.record.Table(r.Target.Store.Folder)); err != nil {
			return err
		}
	}

	_, err := r.Target.Metadata.Topic(ctx, r.topic)
	if errors.Is(err, metadata.ErrRestoreConflict) {
		return r.createdMeanwhile()
	}
	return err
}

// settleFailedCommit deletes the data, unless the topic was created although its write has failed.
func (r *Restore) settleFailedCommit(ctx context.Context, cause error) error {
	state, err := r.Target.Metadata.ReadState(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("%w; topic %s may have been restored: check it, and run 'korvet doctor'", cause, r.Name)
	case hasTopic(state, r.record):
		return fmt.Errorf("topic %s is restored, but Redis has not confirmed that: %w", r.Name, cause)
	}
	return errors.Join(cause, r.discard(ctx))
}

// nameTable adds the table's name to the result. It has a number if another topic's table has the usual one.
func (r *Restore) nameTable(ctx context.Context) error {
	state, err := r.Target.Metadata.ReadState(ctx)
	if err != nil {
		return fmt.Errorf("topic %s is restored: %w", r.Name, err)
	}

	for _, table := range state.Tables {
		if table.TopicID == r.topic.ID {
			r.result.Table = table.Name
		}
	}
	return nil
}
