package datadir

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// machine has an empty data directory, and a Redis at the default address of its settings.
type machine struct {
	t        *testing.T
	settings config.Config
	standard *redistest.Server
}

func newMachine(t *testing.T) *machine {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	m := &machine{t: t, settings: *load(t), standard: redistest.Start(t)}
	m.settings.Redis.Host = "127.0.0.1"
	m.settings.Redis.Port = m.standard.Port

	dir, _ := Dir(&m.settings)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *machine) installAtDefault() { m.standard.Do("HSET", "korvet:meta", "cluster_id", "one") }

// choose makes a broker's choice. If that starts a child, it checks that a command and a worker find it.
func (m *machine) choose() error {
	m.t.Helper()
	c := m.settings
	quiet := slog.New(slog.DiscardHandler)
	child, err := ChooseRedis(m.t.Context(), &c, Options{Log: quiet, ChildLog: func() *slog.Logger { return quiet }, Out: io.Discard})
	if err != nil {
		return err
	}
	defer StopChild(child, quiet)

	worker := m.settings
	worker.Broker.Enabled = false
	if _, err := ChooseRedis(m.t.Context(), &worker, Options{}); err != nil {
		m.t.Fatal(err)
	}
	for _, r := range []config.Redis{c.Redis, c.Messages, Locate(m.settings).Redis, worker.Messages} {
		o, err := backend.ConnOptions(r)
		if err != nil || o.Address != child.Addr() || o.Disk == nil {
			m.t.Errorf("the settings lead to %s and wait for the disk %v, want %s: %v", o.Address, o.Disk, child.Addr(), err)
		}
	}
	return nil
}

func (m *machine) expectChild() {
	m.t.Helper()
	if err := m.choose(); err != nil {
		m.t.Fatal(err)
	}
}

// expectRefusalUntilTheChildIsChosen also checks that the choice then lasts.
func (m *machine) expectRefusalUntilTheChildIsChosen() {
	m.t.Helper()
	for range 2 {
		if err := m.choose(); err == nil || !strings.Contains(err.Error(), "korvet.redis.uri="+m.standard.URI()) {
			m.t.Fatalf("got %v, want an error with the cure", err)
		}
	}

	m.settings.Redis.Child = true
	m.expectChild()
	m.settings.Redis.Child = false
	m.expectChild()
}

func TestAnUnusedRedisAtTheDefaultAddressIsLeftAlone(t *testing.T) {
	m := newMachine(t)
	if _, err := backend.Client(Locate(m.settings).Redis); !errors.Is(err, backend.ErrChildStopped) {
		t.Errorf("a command before the first start: %v", err)
	}
	worker := m.settings
	worker.Broker.Enabled = false
	if _, err := ChooseRedis(t.Context(), &worker, Options{}); !errors.Is(err, backend.ErrChildStopped) {
		t.Errorf("a worker before the first start: %v", err)
	}

	m.expectChild()
	size := m.standard.Do("DBSIZE")
	if keys, err := size.AsInt64(); err != nil || keys != 0 {
		t.Errorf("it has %d keys: %v", keys, err)
	}
}

func TestAnInstallationAtTheDefaultAddressIsNotReplaced(t *testing.T) {
	m := newMachine(t)
	m.installAtDefault()
	m.expectRefusalUntilTheChildIsChosen()
}

func TestAnInstallationIsNotReplacedWhileItsRedisIsDown(t *testing.T) {
	m := newMachine(t)
	m.standard.Kill()
	dir, _ := Dir(&m.settings)
	if err := os.WriteFile(filepath.Join(dir, defaultRedisFile), []byte(m.standard.Addr()), 0o600); err != nil {
		t.Fatal(err)
	}
	m.expectRefusalUntilTheChildIsChosen()
}
