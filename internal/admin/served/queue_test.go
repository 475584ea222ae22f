package served

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestAQueueRunsOneCommandAndHoldsFewWaitingOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		finish := make(chan struct{})
		started := make(chan struct{}, maxQueued+1)
		results := make(chan error, maxQueued+1)
		for range maxQueued + 1 {
			go func() {
				_, err := q.run(ctx, func() (any, error) {
					started <- struct{}{}
					<-finish
					return nil, nil
				})
				results <- err
			}()
		}

		synctest.Wait()
		if err := <-results; !errors.Is(err, errBusy) || len(results) != 0 || len(started) != 1 {
			t.Errorf("%d commands run, and the refusals are %v and %d more", len(started), err, len(results))
		}

		cancel()
		for range maxQueued - 1 {
			if err := <-results; !errors.Is(err, context.Canceled) {
				t.Errorf("a waiting command whose client has gone ends with %v", err)
			}
		}

		close(finish)
		<-results
		if _, err := q.run(t.Context(), func() (any, error) { return nil, nil }); err != nil {
			t.Errorf("the empty queue refuses a command: %v", err)
		}
	})
}
