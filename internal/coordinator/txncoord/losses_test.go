package txncoord

import (
	"context"
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestNoMarkerIsSentForACommitThatRedisHasLost(t *testing.T) {
	w := newWorld(t, redistest.Start)
	p := w.init(testID, minute, nil)
	serial := w.add(testID, p, nil)
	w.redis.Do("SAVE")
	w.failing.Store(true)
	next := w.commit(testID, p, nil)

	w.redis.Restart()
	c := w.of(testID)
	redistest.Eventually(t, "the coordinator to give the commit up", func() bool {
		s, err := c.Describe(t.Context(), testID)
		return err == nil && s.Phase == txn.Ongoing
	})
	w.failing.Store(false)

	w.commit(testID, next, txn.ErrInterrupted)
	w.expect(nil, func(ctx context.Context) error {
		_, err := c.End(ctx, testID, next, false, true)
		return err
	})
	w.awaitMarkers(next, serial, false)
}

func TestAClaimEndsWithItsServer(t *testing.T) {
	w := newWorld(t, redistest.Start)
	w.init(testID, minute, nil)
	s := newStore(connect(t, w.redis), w.brokers[0].set)
	claim, state, err := s.claim(t.Context(), testID)
	if err != nil {
		t.Fatal(err)
	}
	w.redis.Do("SAVE")
	w.redis.Restart()

	// One of these attempts opens the first connection to the new server, which has the token.
	redistest.Eventually(t, "the claim to end", func() bool {
		_, err := s.save(t.Context(), testID, claim, &state)
		if err == nil {
			t.Fatal("the state was stored on the new server")
		}
		return errors.Is(err, errStale)
	})
}
