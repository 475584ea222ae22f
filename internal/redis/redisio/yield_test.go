package redisio

import (
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

func TestAYieldingRequestWaitsForWritesButNotForEver(t *testing.T) {
	f := newFixture(t)
	n, ctx, answered := f.client.nodeOf(""), Yielding(testContext(t)), make(chan struct{})
	Send(f.acquire(), resp.AppendCommand(nil, "BLPOP", "list", "0"), func(resp.Value, error) { close(answered) })
	n.yield(testContext(t), time.Hour) // other requests do not wait
	var pushing sync.WaitGroup
	defer pushing.Wait()
	pushing.Go(func() {
		if _, err := f.client.Do(ctx, resp.AppendCommand(nil, "RPUSH", "list", "a")); err != nil {
			t.Error(err)
		}
	})
	n.yield(ctx, time.Hour)
	select {
	case <-answered:
	default:
		t.Error("the request went ahead of the write's reply")
	}
}
