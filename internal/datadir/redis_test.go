package datadir

import (
	"io"
	"log/slog"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

func TestUpgradeFindsOnlyARunningChildRedis(t *testing.T) {
	var c config.Config
	c.Redis.DataDir = t.TempDir()
	child, err := redisproc.Start(t.Context(), redisproc.Options{
		Dir: c.Redis.DataDir, Binary: redisproc.System(io.Discard).Ensure, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := Locate(c), "redis://"+child.Addr(); got.Redis.URI != want || got.Messages.URI != want {
		t.Errorf("found %q and %q, want %q", got.Redis.URI, got.Messages.URI, want)
	}
	child.Stop(t.Context())
	if got := Locate(c).Redis.URI; got != "" {
		t.Errorf("found %q after the child stopped", got)
	}
}
