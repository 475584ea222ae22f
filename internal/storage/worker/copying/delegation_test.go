package copying

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// scriptedRound is a delegation with a scripted helper. Its clock advances by one second with each call to the helper.
type scriptedRound struct {
	*delegation
	script
	second int
}

// script says in which second of a round each event happens.
type script struct{ ownerEnds, helperStarts, helperEnds int }

// never is later than any scripted round ends.
const never = 1000

func newScriptedRound(s script) *scriptedRound {
	r := &scriptedRound{script: s}
	c := New(Dependencies{
		Settings: func() Settings { return Settings{Threads: 1} },
		Sharing:  &Sharing{Peers: r, Observer: r, Patience: 15 * time.Second},
		Log:      slog.New(slog.DiscardHandler),
	})
	c.SetClock(r.now, nil)

	plan := copyPlan{segments: []redisstream.Segment{{Last: 9, Bytes: 1000}}}
	r.delegation = &delegation{
		roundCopy: &roundCopy{copier: c, began: r.now()},
		crew:      c.crew,
		piece:     &piece{target: &tick.Target{}, plan: plan, helper: "a"},
	}
	return r
}

func (r *scriptedRound) now() time.Time { return time.Unix(int64(r.second), 0) }

func (r *scriptedRound) List(context.Context) ([]string, error) { return []string{"a"}, nil }

func (r *scriptedRound) CopyTaskEnded(string) {}

func (r *scriptedRound) Call(_ context.Context, _ string, _ time.Duration, q Request) (Response, error) {
	r.second++
	if r.second == r.ownerEnds {
		r.ownEnded.Store(new(r.now()))
	}

	switch {
	case (q.Start != nil) != (r.second <= r.helperStarts):
		return Response{}, errors.New("the assignment must be sent until the task starts, and no longer")
	case r.second < r.helperStarts:
		return Response{Busy: true}, nil
	case r.second < r.helperEnds:
		return Response{}, nil
	}
	result, err := (&taskResult{}).encode()
	return Response{Result: result}, err
}

func TestOwnerWaitsForARunningTaskUntilItIsOverdue(t *testing.T) {
	for name, c := range map[string]struct {
		script
		until  int
		result bool
	}{
		"the owner is still copying":        {script{ownerEnds: never, helperStarts: 1, helperEnds: 500}, 500, true},
		"the helper starts just in time":    {script{ownerEnds: 5, helperStarts: 5, helperEnds: 8}, 8, true},
		"the result comes in the last call": {script{ownerEnds: 5, helperStarts: 1, helperEnds: 21}, 21, true},
		"the patience ends":                 {script{ownerEnds: 5, helperStarts: 1, helperEnds: never}, 21, false},
		"the owner was slow too":            {script{ownerEnds: 20, helperStarts: 1, helperEnds: never}, 61, false},
	} {
		r := newScriptedRound(c.script)
		result, err := r.perform(t.Context(), &Assignment{})
		if r.second != c.until || (result != nil) != c.result || r.state != pieceRunning {
			t.Errorf("%s: state %d in second %d, with result %v and error %v", name, r.state, r.second, result, err)
		}
	}
}

func TestOwnerWithoutASlotGivesABusyHelperTime(t *testing.T) {
	for name, c := range map[string]struct {
		helperStarts, until int
		takenBack           bool
	}{
		"the helper stays busy":            {helperStarts: never, until: 21, takenBack: true},
		"a late start gets the whole wait": {helperStarts: 20, until: 36},
	} {
		r := newScriptedRound(script{ownerEnds: 5, helperStarts: c.helperStarts, helperEnds: never})
		r.copier.slots.tryAcquire(r.copier.Settings(), 1)

		_, err := r.perform(t.Context(), &Assignment{})
		if r.second != c.until || errors.Is(err, errTakenBack) != c.takenBack || r.state == pieceReclaimed {
			t.Errorf("%s: state %d in second %d, with error %v", name, r.state, r.second, err)
		}
	}
}

func TestSlotOfAReclaimedPieceIsNotForgottenWhenTheRoundIsCancelled(t *testing.T) {
	r := newScriptedRound(script{ownerEnds: 5, helperStarts: never, helperEnds: never})
	ctx, cancel := context.WithCancel(t.Context())

	result, err := r.perform(ctx, &Assignment{})
	cancel()
	next := r.afterTask(ctx, result, err, 0)

	if next != pieceReclaimed || r.second != 5 || r.copier.slots.taken != 1 {
		t.Errorf("state %d in second %d, with %d slots taken", next, r.second, r.copier.slots.taken)
	}
}

func TestTasksThatFailTogetherPauseTheirHelperOnce(t *testing.T) {
	r := newScriptedRound(script{})
	for _, seconds := range []int{15, 30} {
		r.crew.failed("a", "t", errAbandoned)
		r.crew.failed("a", "t", errAbandoned)
		r.crew.copied("a")

		r.second += seconds - 1
		if !r.crew.paused("a") {
			t.Errorf("the pause is shorter than %d s", seconds)
		}
		r.second++
		if r.crew.paused("a") {
			t.Errorf("the pause is longer than %d s", seconds)
		}
	}
}
