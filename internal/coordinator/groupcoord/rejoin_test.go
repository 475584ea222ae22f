package groupcoord

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestRequireRejoinEndsSessionsOnceAndKeepsOffsets(t *testing.T) {
	redis := redistest.Start(t)
	store := storeOf(t, redis)
	w := newFixture(t, 0)
	start := func() *Coordinator {
		c := w.start(0)
		c.Store = store
		t.Cleanup(func() { c.Close(context.Background()) })
		return c
	}
	c := start()
	ahead := stableMember(t, c, "g")
	must(t, commit(c, "g", ahead, offset(0, 5)))
	uncommitted := stableMember(t, c, "without offsets")

	redis.Do("CONFIG", "SET", "maxmemory", "1")
	must(t, RequireRejoin(t.Context(), store.client, store.namespace, time.Minute))
	redis.Do("CONFIG", "SET", "maxmemory", "0")
	c = start()
	if err := commit(c, "g", ahead, offset(0, 9)); !errors.Is(err, group.ErrUnknownMember) {
		t.Errorf("the commit of an earlier member: %v, want it refused", err)
	}
	if got, err := committed(c, "g", 0); got != 5 || err != nil {
		t.Errorf("committed %d, %v; want 5", got, err)
	}
	must(t, heartbeat(c, "without offsets", uncommitted))

	rejoined := stableMember(t, c, "g")
	must(t, heartbeat(start(), "g", rejoined))
}
