package lookup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
)

// repairTime is how long a log may be shorter than this process has seen it, before its records count as lost. Until
// then, its leader may restore them from its cache.
const repairTime = 15 * time.Second

// readLogs reads the status of all partitions, and fits their tails to it. If a transaction is open, it also returns the
// producers that are committing.
func (x *index) readLogs(ctx context.Context) (committing map[int64]bool, err error) {
	// The coordinators are asked before the logs are read. A commit that they have completed then has its markers there.
	asked := x.hadOpen
	if asked {
		committing, err = x.finder.Committing(ctx)
		if err != nil {
			return nil, err
		}
	}

	logs, err := x.readStatuses(ctx)
	if err != nil {
		return nil, err
	}
	for i, log := range logs {
		if err := x.fitToTable(log); err != nil {
			return nil, log.wrap(err)
		}
		if err := x.partitions[i].awaitRepair(log, x.finder.now()); err != nil {
			return nil, log.wrap(err)
		}
	}

	x.hadOpen = slices.ContainsFunc(logs, func(log *partitionLog) bool { return log.stable < log.end })
	if x.hadOpen && !asked {
		return nil, errRepeat
	}

	if err := x.confirm(ctx, logs); err != nil {
		return nil, err
	}
	for i, log := range logs {
		x.partitions[i].follow(log)
	}
	return committing, nil
}

func (x *index) readStatuses(ctx context.Context) ([]*partitionLog, error) {
	f := x.finder
	logs := make([]*partitionLog, len(x.partitions))
	keys := make([]redisstream.Keys, len(logs))
	newServer := false
	for i, p := range x.partitions {
		if p.log == nil {
			keys[i] = redisstream.NewKeys(f.Namespace, x.name, int32(i))
		} else {
			keys[i] = p.log.keys
		}
		logs[i] = &partitionLog{
			finder: f, topic: x.topic, number: int32(i), keys: keys[i], sizes: &p.sizes,
			identity: f.Redis.IdentityOf(keys[i].Stream),
		}
		newServer = newServer || p.log == nil || p.log.identity != logs[i].identity
	}
	if newServer && !f.LogsWhole(ctx) {
		return nil, fmt.Errorf("%w: Redis has restarted or failed over, and is being checked for lost records", errUnsettled)
	}

	statuses, err := f.Redis.ReadStatuses(ctx, keys)
	if err != nil {
		return nil, err
	}
	for i, log := range logs {
		log.status = &statuses[i]
		if err := log.checkServer(log.status); err != nil {
			return nil, log.wrap(err)
		}
	}
	return logs, nil
}

// fitToTable sets the offsets at which a partition is searched.
func (x *index) fitToTable(log *partitionLog) error {
	var tableEnd int64
	var tableEpochs epoch.History
	if v := x.table.version; v != nil {
		tableEnd = v.state.Ends[log.number]
		tableEpochs = v.state.Epochs[log.number]
		log.start = v.state.Starts[log.number]
	}
	log.endAt(tableEnd)

	status := log.status
	if !status.Exists || status.TopicID != (partition.Ref{ID: x.topic.ID}).TopicID() { // It has had no leader yet.
		return nil
	}

	// The leader epochs show up to which offset the log and the table hold the same records. If Redis has lost records
	// and reused their offsets, the newest ones would be hidden below the table's end.
	logEnd := redisstream.EndOffset(status.LastSeq)
	common := epoch.Fork(status.Epochs, logEnd, tableEpochs, tableEnd)
	ledSince := len(tableEpochs) > 0 && epoch.History(status.Epochs).Newest() > tableEpochs.Newest()
	if common < tableEnd && (common < logEnd || ledSince) {
		return fmt.Errorf("%w: Redis lost records from offset %d on, and the table is yet to be repaired",
			errUnsettled, common)
	}

	log.start = max(log.start, status.LogStart)
	from := max(tableEnd, status.LogStart)
	if !x.topic.Config.RemoteStorage { // If it had a table, the older records were deleted with that.
		from = max(from, status.LocalStart)
	}
	log.endAt(from)
	if err := checkLocal(status, log.from); err != nil || logEnd <= log.from {
		return err
	}

	stable, known := status.LastStable()
	if !known {
		return fmt.Errorf("%w: a new leader is taking over", errUnsettled)
	}
	log.stable = max(log.from, stable)
	log.end = logEnd
	return nil
}

// endAt leaves no records in Redis to be searched.
func (log *partitionLog) endAt(offset int64) {
	log.from = offset
	log.stable = offset
	log.end = offset
}

// checkLocal fails unless Redis has every record from an offset on.
func checkLocal(status *redisstream.PartitionStatus, from int64) error {
	if status.LocalStart > from {
		return fmt.Errorf("%w: offsets %d to %d are neither in the table nor in Redis",
			errUnsettled, from, status.LocalStart-1)
	}
	return nil
}

// confirm waits until the records to be searched are as safe as those below the high watermark. Without new records it
// only makes sure that no other Redis has taken over, which might have some.
func (x *index) confirm(ctx context.Context, logs []*partitionLog) error {
	confirmer := x.finder.Replicas
	if confirmer == nil {
		return nil
	}

	streams := map[redisio.Identity]string{}
	grown := map[redisio.Identity]bool{}
	for i, log := range logs {
		streams[log.identity] = log.keys.Stream
		before := x.partitions[i].log
		confirmed := before != nil && log.continues(before) && log.end == before.end
		if log.end > log.from && !confirmed {
			grown[log.identity] = true
		}
	}

	for identity, stream := range streams {
		var err error
		if grown[identity] {
			err = replicas.Wait(ctx, confirmer, identity, x.topic.Config.MinInsyncReplicas)
		} else {
			err = confirmer.ConfirmMajority(ctx, stream)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
