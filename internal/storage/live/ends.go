package live

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// maxRereads bounds the search for a moment between commits. Many producers that commit all the time leave none.
	maxRereads = 10
	// rereadPause is multiplied by the number of readings so far.
	rereadPause = time.Millisecond
	// quietRereads that find no transaction in progress end the search too. The records of producers without
	// transactions also move the last stable offset, and would otherwise keep it going.
	quietRereads = 2
)

// readLogs reads the status of all partitions of some tables, and finds what each adds to its table.
func (l *Tables) readLogs(ctx context.Context, jobs ...*job) error {
	var all []*partitionLog
	for _, j := range jobs {
		all = append(all, j.listLogs()...)
	}

	statuses, isSettled, err := l.readBetweenCommits(ctx, jobs, all)
	if err != nil {
		return err
	}
	for i, log := range all {
		log.status = statuses[i]
	}

	for _, j := range jobs {
		j.midCommit = !isSettled
		if err := j.fitLogs(ctx); err != nil {
			return err
		}
	}
	return nil
}

// readBetweenCommits looks for statuses in which each transaction has its marker in all of these logs or in none.
//
// One reading will not do: the coordinator writes the markers one by one, and the logs are not read at one instant. So
// it reads the logs, asks whether a commit is in progress, and reads them again. Last stable offsets only grow. If both
// readings agree, the logs had those offsets at the moment when no commit was in progress.
func (l *Tables) readBetweenCommits(
	ctx context.Context, jobs []*job, logs []*partitionLog,
) (statuses []redisstream.PartitionStatus, isSettled bool, err error) {
	statuses, err = l.readStatuses(ctx, logs)
	hasTransactions := slices.ContainsFunc(statuses, func(s redisstream.PartitionStatus) bool { return s.Transactional })
	if err != nil || !hasTransactions || len(logs) == 1 {
		return statuses, true, err
	}

	quiet := 0
	for reread := range maxRereads {
		isCommitting, err := l.isCommitting(ctx, jobs)
		if err != nil {
			return nil, false, err
		}
		if isCommitting && !wait.Sleep(ctx, time.Duration(reread+1)*rereadPause) {
			return nil, false, ctx.Err()
		}

		earlier := statuses
		statuses, err = l.readStatuses(ctx, logs)
		if err != nil {
			return nil, false, err
		}

		if isCommitting || hasOpenTransaction(earlier) || hasOpenTransaction(statuses) {
			quiet = 0
		} else {
			quiet++
		}
		agree := !isCommitting && slices.EqualFunc(earlier, statuses, sameForTransactions)
		if agree || quiet == quietRereads {
			return statuses, true, nil
		}
	}
	return statuses, false, nil
}

func (l *Tables) isCommitting(ctx context.Context, jobs []*job) (bool, error) {
	topics, err := l.Committing(ctx)
	if err != nil {
		return false, fmt.Errorf("%w: %w", errUnsettled, err)
	}
	return slices.ContainsFunc(topics, func(id uuid.UUID) bool {
		return slices.ContainsFunc(jobs, func(j *job) bool { return j.topic.ID == id })
	}), nil
}

func hasOpenTransaction(statuses []redisstream.PartitionStatus) bool {
	return slices.ContainsFunc(statuses, func(s redisstream.PartitionStatus) bool {
		stable, _ := s.LastStable()
		return stable < redisstream.EndOffset(s.LastSeq)
	})
}

// sameForTransactions reports whether no transaction has become visible between two readings of a log.
func sameForTransactions(earlier, later redisstream.PartitionStatus) bool {
	before, _ := earlier.LastStable()
	after, _ := later.LastStable()
	return before == after || !later.Transactional
}
