package demo

import (
	"log/slog"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func TestTierReaderForgetsDroppedSegments(t *testing.T) {
	redis := redistest.Start(t)
	parsed, err := redisconn.ParseURI(redis.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections = 1, 1
	o.DialTimeout = time.Minute
	store := redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(store.Close)
	reader := NewTierReader(store, redis.Client(), "korvet", "t", 1)
	keys := reader.keys[0]
	redis.Do("XADD", keys.Segment(0), "1-0", "value", "a")
	redis.Do("XADD", keys.Segment(1), "1-1", "value", "b")
	redis.Do("HSET", keys.Segments, "s:0", "sealed 0 0 1 1", "s:1", "sealed 1 1 1 1")
	for want := 2; want > 0; want-- {
		if _, err := reader.Read(t.Context()); err != nil || len(reader.means) != want {
			t.Fatalf("%d cached means, want %d; error %v", len(reader.means), want, err)
		}
		redis.Do("HDEL", keys.Segments, "s:0")
	}
}
