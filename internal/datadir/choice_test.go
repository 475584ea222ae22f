package datadir

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func locate(c config.Config) *config.Config {
	located, _ := Locate(c)
	return located
}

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

const (
	theChild   = true
	theDefault = false
)

// expect makes a broker's choice, and checks that a command beside that broker makes the same.
func (m *machine) expect(wantChild bool, wantWarning string) {
	m.t.Helper()
	c := m.settings
	var logged strings.Builder
	quiet := slog.New(slog.DiscardHandler)
	child, err := ChooseRedis(m.t.Context(), &c, Options{
		Log:      slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn})),
		ChildLog: func() *slog.Logger { return quiet },
		Out:      io.Discard,
	})
	defer StopChild(child, quiet)
	if err := errors.Join(err, RecordChoice(&c)); err != nil {
		m.t.Fatal(err)
	}

	command, warning := Locate(m.settings)
	if (child != nil) != wantChild || command.Redis.URI != c.Redis.URI {
		m.t.Errorf("the broker uses %q and a command %q; want a child: %v", c.Redis.URI, command.Redis.URI, wantChild)
	}
	for _, got := range []string{logged.String(), warning} {
		if (got == "") != (wantWarning == "") || !strings.Contains(got, wantWarning) {
			m.t.Errorf("got the warning %q, want %q", got, wantWarning)
		}
	}
}

func TestAChildWithDataWinsOverAnUnusedRedis(t *testing.T) {
	m := newMachine(t)
	m.standard.Kill()
	m.expect(theChild, "")

	m.standard.Restart()
	m.expect(theChild, "")

	if _, err := backend.Client(locate(m.settings).Redis); !errors.Is(err, backend.ErrChildStopped) {
		t.Errorf("a command while the child is stopped: %v", err)
	}
	worker := m.settings
	worker.Broker.Enabled = false
	if _, err := ChooseRedis(t.Context(), &worker, Options{}); err == nil {
		t.Error("a worker accepts the unused Redis")
	}

	m.standard.Do("CONFIG", "SET", "requirepass", "of another application")
	m.expect(theChild, "")
}

func TestABrokerWaitsForTheDefaultRedisThatHasItsData(t *testing.T) {
	m := newMachine(t)
	m.expect(theDefault, "")
	m.installAtDefault()
	m.expect(theDefault, "")

	m.standard.Kill()
	m.expect(theDefault, "does not respond")

	m.settings.Redis.Child = true
	m.expect(theChild, "")
	m.settings.Redis.Child = false
	m.expect(theChild, "")
}

func TestOfTwoInstallationsTheDefaultRedisWinsWithAWarning(t *testing.T) {
	m := newMachine(t)
	m.installAtDefault()
	m.settings.Redis.Child = true
	m.expect(theChild, "")

	m.settings.Redis.Child = false
	m.expect(theDefault, "two installations")

	m.standard.Do("CONFIG", "SET", "requirepass", "new")
	m.expect(theDefault, "two installations")
}
