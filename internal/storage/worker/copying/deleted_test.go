package copying_test

import (
	"context"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
)

// beforePage calls a function before each page is read.
type beforePage struct {
	copying.LocalTier
	do func()
}

func (b beforePage) ReadPage(
	ctx context.Context, keys redisstream.Keys, sizes *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	b.do()
	return b.LocalTier.ReadPage(ctx, keys, sizes, q, sink)
}

func TestALostSegmentFailsACopyUnlessItsTopicWasDeleted(t *testing.T) {
	for _, topicDeleted := range []bool{false, true} {
		c := tiertest.New(t)
		p := c.Tiered("events", nil)
		p.AddSealed(10, time.Hour, 10)
		c.Storage.Copier.Redis = beforePage{c.LocalStore, func() {
			c.Do("DEL", p.Keys.Segment(0))
			if topicDeleted {
				c.Do("DEL", p.Keys.Stream, p.Keys.Segments, p.Keys.Leader)
			}
		}}

		c.Tick()

		if failures := c.Storage.Copier.Failures(); (len(failures) == 0) != topicDeleted {
			t.Errorf("topic deleted: %t, failures: %v", topicDeleted, failures)
		}
	}
}
