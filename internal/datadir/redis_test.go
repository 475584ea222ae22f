package datadir

import (
	"io"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/redis/redistest"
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
	if got, want := WithRunningChild(c), "redis://"+child.Addr(); got.Redis.URI != want || got.Messages.URI != want {
		t.Errorf("found %q and %q, want %q", got.Redis.URI, got.Messages.URI, want)
	}
	child.Stop(t.Context())
	if got := WithRunningChild(c).Redis.URI; got != "" {
		t.Errorf("found %q after the child stopped", got)
	}
}

func TestCommandsPreferTheRedisThatABrokerWouldUse(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	dir, _ := redisproc.DefaultDir("server")
	child, err := redisproc.Start(t.Context(),
		redisproc.Options{Dir: dir, Binary: redisproc.System(io.Discard).Ensure, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer child.Stop(t.Context())
	var c config.Config
	standard := redistest.Start(t)
	c.Redis.Host, c.Redis.Port = "127.0.0.1", int(netip.MustParseAddrPort(standard.Addr()).Port())
	if got := WithRunningChild(c).Redis.URI; got != "" {
		t.Errorf("chose %q although the default address answers", got)
	}
	standard.Kill()
	if got, want := WithRunningChild(c).Redis.URI, "redis://"+child.Addr(); got != want {
		t.Errorf("chose %q, want %q", got, want)
	}
}
