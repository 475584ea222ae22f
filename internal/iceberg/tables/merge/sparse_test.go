package merge_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
)

func TestRewritesTakeTheCopiersThreadsOnlyIfTheTableIsBloated(t *testing.T) {
	for updated, want := range map[int64]int32{40: 0, 95: 3} {
		tb := tabletest.UpdatedTable(t, updated)
		var admitted, released atomic.Int32
		s, merged, err := merge.Run(t.Context(), tb, tabletest.State(t, tb), 1,
			tabletest.SparseRules(func(context.Context, int64) (func(), error) {
				admitted.Add(1)
				return func() { released.Add(1) }, nil
			}))
		if err != nil || merged.Files != 3 || admitted.Load() != want || released.Load() != want {
			t.Fatalf("%d updates: %+v, %v; %d admitted, %d released", updated, merged, err, admitted.Load(), released.Load())
		}
		for p := range int32(3) {
			if got := tabletest.Offsets(t, tb, s, p); !slices.Equal(got, tabletest.Sequence(updated, 100+updated)) {
				t.Errorf("%d updates: partition %d has the offsets %v", updated, p, got)
			}
		}
	}
}

func TestARewriteThatIsNotAdmittedCommitsNothing(t *testing.T) {
	tb, calls := tabletest.UpdatedTable(t, 95), 0
	before := tabletest.State(t, tb)
	_, _, err := merge.Run(t.Context(), tb, before, 1,
		tabletest.SparseRules(func(context.Context, int64) (func(), error) {
			if calls++; calls == 2 {
				return nil, context.Canceled
			}
			return func() {}, nil
		}))
	if after := tabletest.State(t, tb); !errors.Is(err, context.Canceled) || after.Version() != before.Version() {
		t.Errorf("got %v, and version %d after %d", err, after.Version(), before.Version())
	}
}

func TestAnOldFileIsRewrittenForASingleDeletedRow(t *testing.T) {
	tb := tabletest.UpdatedTable(t, 1)
	for _, step := range []struct {
		age   time.Duration
		files int
	}{{0, 0}, {4 * 24 * time.Hour, 3}, {8 * 24 * time.Hour, 0}} {
		s := tabletest.State(t, tb)
		rules := tabletest.SparseRules(nil)
		rules.PurgeUntil = merge.PurgeUntil(s, time.Now().Add(step.age))
		if _, merged, err := merge.Run(t.Context(), tb, s, 1, rules); err != nil || merged.Files != step.files {
			t.Fatalf("after %s: %+v, %v, want %d files", step.age, merged, err, step.files)
		}
	}
	tabletest.RequireOffsets(t, tb, tabletest.Sequence(1, 101))
}
