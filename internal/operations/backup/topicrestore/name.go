package topicrestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// dropWait is how long a storage worker gets to free the table name of a deleted topic.
	dropWait = 2 * time.Minute
	// discardTimeout bounds the cleanup after a failure or an interrupt.
	discardTimeout = 30 * time.Second
	viewsTimeout   = 30 * time.Second
	poll           = 200 * time.Millisecond
)

var errTakenOver = errors.New("another restore to this name has replaced this one, or Redis has gone back in time")

func hasTopic(state *metadata.StoredState, t *metadata.TopicRestore) bool {
	topic := state.Topics[t.Topic]
	return topic != nil && topic.ID == t.ID
}

func (r *Restore) createdMeanwhile() error {
	return fmt.Errorf("topic %s was created meanwhile: stop its clients and delete it, or use another name with --as", r.Name)
}

// abandonEarlier ends the other restores to the name.
func (r *Restore) abandonEarlier(ctx context.Context) error {
	earlier, err := r.Target.Metadata.TopicRestores(ctx)
	if err != nil {
		return err
	}

	for _, t := range earlier {
		if t.Topic != r.Name {
			continue
		}
		if err := r.abandon(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// abandon ends another run's restore, and has the storage worker delete its data.
func (r *Restore) abandon(ctx context.Context, t *metadata.TopicRestore) error {
	redis := r.Target.Metadata
	finished, err := r.finished(ctx, t)
	if err != nil {
		return err
	}

	removed, err := redis.EndTopicRestore(ctx, t)
	if err != nil || !removed || finished {
		return err
	}
	return redis.DiscardTopicRestore(ctx, t, r.Target.Store.Folder)
}

// finished reports whether a recorded restore has made its topic or its table. A Redis that has gone back in time can
// have such a record, and clients may have written to the topic since.
func (r *Restore) finished(ctx context.Context, t *metadata.TopicRestore) (bool, error) {
	state, err := r.Target.Metadata.ReadState(ctx)
	if err != nil {
		return false, err
	}
	store := r.Target.Store
	if hasTopic(state, t) || t.Folder == "" || store.Folder == "" {
		return hasTopic(state, t), nil
	}

	found := remote.DiscoverAt(ctx, remote.Settings{}, store.Store, t.Table(store.Folder).Location)
	if errors.Is(found.Err, chain.ErrNoTable) {
		return false, nil
	}
	return true, found.Err
}

// checkName fails if a topic has the name. Whoever creates one after the restore was recorded abandons the restore.
func (r *Restore) checkName(ctx context.Context) error {
	state, err := r.Target.Metadata.ReadState(ctx)
	if err == nil && state.Topics[r.Name] != nil {
		return r.createdMeanwhile()
	}
	return err
}

// checkNoView fails if an SQL view has the name that the topic's table needs.
func (r *Restore) checkNoView(ctx context.Context) error {
	redis := r.Target.Metadata
	options := views.Options{Namespace: redis.Namespace, Timeout: viewsTimeout, Log: slog.New(slog.DiscardHandler)}
	all, err := views.NewStore(redis.Redis, options).Current(ctx)
	if name := metadata.TableName(r.Name); err == nil && all[name] != nil {
		return fmt.Errorf("the SQL view %s exists: drop it first, or restore the topic under another name with --as", name)
	}
	return err
}

// explainFailure returns why a step has failed. If a client has taken the name, the worker is deleting the copied files,
// which fails a step in a way that hides that cause.
func (r *Restore) explainFailure(ctx context.Context, failure error) error {
	state, err := r.Target.Metadata.ReadState(ctx)
	if err == nil && state.Topics[r.Name] != nil {
		return r.createdMeanwhile()
	}
	return failure
}

// checkRecord fails once the restore has been abandoned.
func (r *Restore) checkRecord(ctx context.Context) error {
	all, err := r.Target.Metadata.TopicRestores(ctx)
	isOwn := func(t *metadata.TopicRestore) bool { return t.ID == r.record.ID }
	if err == nil && !slices.ContainsFunc(all, isOwn) {
		return cmp.Or(r.checkName(ctx), errTakenOver)
	}
	return err
}

// discard deletes the data of this restore, which must not have created its topic. If another process has asked for that
// already, files may have been written since.
func (r *Restore) discard(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()

	if err := r.Target.Metadata.DiscardTopicRestore(ctx, r.record, r.Target.Store.Folder); err != nil {
		return err
	}
	if _, err := r.Target.Metadata.EndTopicRestore(ctx, r.record); err != nil {
		return err
	}

	// The worker may take a minute, and Redis may be short of memory.
	return tablecopy.ForEach(ctx, r.source.logs, func(ctx context.Context, l sourceLog) error {
		ref := refOf(r.topic, l.ref.Partition)
		return r.Target.Messages.Delete(ctx, r.Target.keys(ref), ref.TopicID())
	})
}

// awaitTableName waits while the table of a topic that was just deleted has the name. The restored table would keep a
// numbered name for good.
func (r *Restore) awaitTableName(ctx context.Context) error {
	name := metadata.TableName(r.Name)
	deadline := time.Now().Add(dropWait)
	for r.table != nil {
		state, err := r.Target.Metadata.ReadState(ctx)
		if err != nil {
			return err
		}

		isInTheWay := func(t metadata.Table) bool { return t.Name == name && state.Deleting[t.TopicID] }
		switch {
		case !slices.ContainsFunc(state.Tables, isInTheWay):
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("no storage worker has dropped the deleted table %s: run 'korvet doctor'", name)
		case !wait.Sleep(ctx, poll):
			return ctx.Err()
		}
	}
	return nil
}
