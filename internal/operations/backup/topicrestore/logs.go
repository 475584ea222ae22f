package topicrestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// copyLogs creates the partitions, with the records that the table lacks.
func (r *Restore) copyLogs(ctx context.Context) error {
	r.Progress.Begin("copying the records in Redis", 0, 0)
	from, to := r.openBackupLogs(), r.openTargetLogs()
	defer from.Close(ctx) // The backup's Redis is thrown away.

	err := tablecopy.ForEach(ctx, r.source.logs, func(ctx context.Context, l sourceLog) error {
		c := &logCopy{Restore: r, from: from, to: to, log: l, ref: refOf(r.topic, l.ref.Partition)}
		if err := c.run(ctx); err != nil {
			return fmt.Errorf("restore partition %d: %w", l.ref.Partition, err)
		}
		return nil
	})
	if errors.Is(err, partition.ErrUnknownPartition) || errors.Is(err, redisstream.ErrOccupied) {
		err = cmp.Or(r.checkRecord(ctx), r.checkName(ctx), err)
	}

	// Closing releases the leases, so that the brokers need not wait for them.
	return cmp.Or(err, to.Close(ctx))
}

// openBackupLogs leads the backup's partitions, because ending their open transactions needs a leader.
func (r *Restore) openBackupLogs() *partition.Manager {
	d := partition.Dependencies{
		L0:      readOnlyL0{l0.NewObjects(r.Backup.Store.Store, r.Backup.Store.Folder)},
		Cluster: partition.Standalone{OthersDead: true},
		Dictionaries: dictionary.New(dictionary.NewSettings(r.Config), dictionary.Dependencies{
			Store: dictionary.RedisStore{Local: r.Backup.Messages}, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		}),
	}
	return r.openLogs(r.Backup, d)
}

func (r *Restore) openTargetLogs() *partition.Manager {
	// As in a mirror, every append says where the log must end.
	topics := partition.UniformTopics{IsMirror: true, IsCompacted: r.topic.Config.CompactsInTable()}
	return r.openLogs(r.Target, partition.Dependencies{Topics: topics})
}

func (r *Restore) openLogs(c Cluster, d partition.Dependencies) *partition.Manager {
	settings := partition.NewSettings(r.Config)
	settings.Namespace = c.Metadata.Namespace
	settings.Owner = "restore/" + r.record.ID.String()
	settings.ProduceTimeout = redisTimeout

	d.LocalStore = c.Messages
	d.Log = slog.New(slog.DiscardHandler)
	return partition.NewManager(settings, d)
}

// confirmLogs checks that the logs are whole, and waits until no failover can change that.
func (r *Restore) confirmLogs(ctx context.Context) error {
	client := cmp.Or(r.Target.MessagesRestorer, r.Target.Metadata).Redis
	err := tablecopy.ForEach(ctx, r.source.logs, func(ctx context.Context, l sourceLog) error {
		ref := refOf(r.topic, l.ref.Partition)
		keys := r.Target.keys(ref)
		return redisconn.Durably(ctx, client, keys.Stream, func() error {
			status, err := r.Target.Messages.ReadStatus(ctx, keys)
			switch {
			case err != nil:
				return err
			case status.TopicID != ref.TopicID() || redisstream.EndOffset(status.LastSeq) != l.end:
				lost := fmt.Errorf("redis has lost restored records of partition %d: repeat the command", ref.Partition)
				return cmp.Or(r.checkRecord(ctx), lost)
			}
			return nil
		})
	})

	for _, l := range r.source.logs {
		r.result.Logs = append(r.result.Logs, Log{Partition: l.ref.Partition, Start: l.base.Start, End: l.end})
	}
	return err
}

// readOnlyL0 resolves the references of shared topics. Nothing is produced to a backup.
type readOnlyL0 struct{ *l0.Objects }

func (readOnlyL0) Upload(l0.Upload) { panic("upload to a backup") }
