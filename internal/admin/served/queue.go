package served

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/config/redact"
)

// maxQueued bounds the runs of one command that are in progress or waiting.
const maxQueued = 8

var errBusy = errors.New("too many clients are running this command: try again later, or ask another broker")

// queue runs one function at a time, so a command takes the memory of one run however many clients ask.
type queue struct{ places, turn *semaphore.Weighted }

func newQueue() *queue {
	return &queue{places: semaphore.NewWeighted(maxQueued), turn: semaphore.NewWeighted(1)}
}

// run waits for its turn and calls work. It masks the secrets in work's error.
func (q *queue) run(ctx context.Context, work func() (any, error)) (any, error) {
	if !q.places.TryAcquire(1) {
		return nil, errBusy
	}
	defer q.places.Release(1)

	if err := q.turn.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("wait for other clients' commands: %w", err)
	}
	defer q.turn.Release(1)

	result, err := work()
	if err != nil {
		return nil, errors.New(redact.Text(err.Error()))
	}
	return result, nil
}
