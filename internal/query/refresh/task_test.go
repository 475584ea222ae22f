package refresh

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
)

func TestASlowRefreshDelaysTheNextUnlessItIsTheFirst(t *testing.T) {
	now := time.Date(2027, time.January, 9, 10, 0, 1, 0, time.UTC)
	task := &task{Refresher: &Refresher{now: func() time.Time { return now }}, rounds: make(chan round, 1), plan: &plan{}}

	for i, step := range []struct {
		revision    string
		took, pause time.Duration
	}{
		{"a", time.Minute, 0},
		{"a", time.Second, 3 * time.Second},
		{"a", 7 * time.Second, 7 * time.Second},
		{"b", time.Minute, 0},
		{"b", time.Minute, time.Minute},
	} {
		view := &views.View{Revision: step.revision, Materialization: &views.Materialization{RefreshMs: 5000}}
		task.start(round{began: now, view: view})
		now = now.Add(step.took)
		task.noteOutcome(<-task.rounds, nil)

		if pause := max(task.dueAt.Sub(now), 0); pause != step.pause {
			t.Errorf("refresh %d took %s and is followed by a pause of %s, want %s", i, step.took, pause, step.pause)
		}
	}
}
