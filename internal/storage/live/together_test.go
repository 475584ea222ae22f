package live

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// ledger has two logs that transactions write together, in one table or in two.
type ledger struct {
	*rig
	debits, credits *workertest.Leader
	topics          []uuid.UUID
	entries         []metadata.Table
}

func onLedgers(t *testing.T, test func(*ledger)) {
	for name, twoTopics := range map[string]bool{"two partitions": false, "two topics": true} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			var parts []*workertest.Part
			if twoTopics {
				parts = append(r.topic(1), r.Tiered("credits", nil))
			} else {
				parts = r.topic(2)
			}
			if err := r.live.Sync(t.Context(), "", func(string) bool { return true }); err != nil {
				t.Fatal(err)
			}

			test(&ledger{
				rig: r, debits: parts[0].Lead(record.BatchLayout), credits: parts[1].Lead(record.BatchLayout),
				topics: []uuid.UUID{parts[1].Topic.ID}, entries: slices.Clone(r.Tables.List),
			})
		})
	}
}

func (l *ledger) begin(name string) {
	l.debits.Send(1, "="+name)
	l.credits.Send(1, "="+name)
}

func (l *ledger) expectTogether(want string, wantErr error) {
	l.Helper()
	views, err := l.live.LoadTogether(l.Context(), l.entries)
	var rows []string
	for _, view := range views {
		rows = append(rows, l.query(view, "value")...)
	}
	slices.Sort(rows)
	if got := strings.Join(rows, " "); got != want || !errors.Is(err, wantErr) {
		l.Errorf("got %q (%v), want %q (%v)", got, err, want, wantErr)
	}
}

func TestALoadWaitsForTheLastMarkerOfATransaction(t *testing.T) {
	onLedgers(t, func(l *ledger) {
		l.begin("a")
		l.expectTogether("", nil)

		l.debits.Commit(1)
		asked := 0
		l.committing = func() []uuid.UUID {
			asked++
			if asked == 3 {
				l.credits.Commit(1)
			}
			if asked >= 3 {
				return []uuid.UUID{uuid.New()} // Other topics do not matter.
			}
			return l.topics
		}
		l.expectTogether("a a", nil)
	})
}

func TestALoadSaysSoIfACommitDoesNotEnd(t *testing.T) {
	onLedgers(t, func(l *ledger) {
		l.begin("a")
		l.debits.Commit(1)
		l.committing = func() []uuid.UUID { return l.topics }
		l.expectTogether("a", errMidCommit)
	})
}

// slowRedis does something between the statuses of two logs, as can happen with several shards or pipelines.
type slowRedis struct {
	Redis
	between func()
}

func (s *slowRedis) ReadStatuses(ctx context.Context, keys []redisstream.Keys) ([]redisstream.PartitionStatus, error) {
	first, err := s.Redis.ReadStatuses(ctx, keys[:1])
	if err != nil {
		return nil, err
	}
	s.between()
	rest, err := s.Redis.ReadStatuses(ctx, keys[1:])
	return append(first, rest...), err
}

func TestAWholeTransactionDuringOneReadingIsNoticed(t *testing.T) {
	onLedgers(t, func(l *ledger) {
		l.live.Redis = &slowRedis{l.live.Redis, sync.OnceFunc(func() {
			l.begin("a")
			l.debits.Commit(1)
			l.credits.Commit(1)
		})}
		l.expectTogether("a a", nil)
	})
}

func TestLoadsOfTheSameTablesInAnyOrderAllEnd(t *testing.T) {
	onLedgers(t, func(l *ledger) {
		l.begin("a")
		l.debits.Commit(1)
		l.credits.Commit(1)

		backward := slices.Clone(l.entries)
		slices.Reverse(backward)
		var loads sync.WaitGroup
		for range 10 {
			for _, entries := range [][]metadata.Table{l.entries, backward, backward[:1], slices.Concat(backward, backward)} {
				loads.Go(func() {
					if _, err := l.live.LoadTogether(l.Context(), entries); err != nil {
						l.Error(err)
					}
				})
			}
		}
		loads.Wait()
		l.expectTogether("a a", nil)
	})
}
