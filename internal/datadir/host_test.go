package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestTemporaryFilesFallBackToTheDataDirectory(t *testing.T) {
	usable := t.TempDir()
	c := &config.Config{Redis: config.Redis{DataDir: "/data"}}
	for tmp, want := range map[string]string{usable: usable, usable + "/missing": "/data/tmp", os.DevNull: "/data/tmp"} {
		t.Setenv("TMPDIR", tmp)
		if got := Scratch(c); got != want {
			t.Errorf("TMPDIR=%s: got %s, want %s", tmp, got, want)
		}
	}
}

func TestAnEphemeralServerNeedsNoTemporaryDirectory(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	t.Setenv("TMPDIR", filepath.Join(data, "missing"))

	dir, err := NewTemporary([]string{"true"})
	if err != nil {
		t.Fatal(err)
	}
	if err := dir.Remove(); err != nil || !strings.HasPrefix(dir.Path, data+"/korvet/") {
		t.Errorf("%s: %v", dir.Path, err)
	}
}

func TestOnlyAChildRedisNeedsADataDirectory(t *testing.T) {
	c := config.Defaults()
	c.Redis.Configured = true
	o := Options{Log: slog.New(slog.DiscardHandler)}
	t.Setenv("HOME", "")
	t.Setenv("XDG_DATA_HOME", "")

	if _, err := ChooseRedis(t.Context(), c, o); err != nil {
		t.Errorf("with a Redis in the settings: %v", err)
	}

	c.Redis.Configured = false
	if _, err := ChooseRedis(t.Context(), c, o); err == nil || !strings.Contains(err.Error(), "korvet.redis.data-dir") {
		t.Errorf("the error does not name the setting: %v", err)
	}
}

func TestAnEphemeralServerAvoidsAPathThatTablesCannotUse(t *testing.T) {
	root := t.TempDir()
	for tmp, want := range map[string]string{root + "/a b": root + "/a b", root + "/%#?": "/tmp"} {
		if err := os.Mkdir(tmp, 0o700); err != nil {
			t.Fatal(err)
		}
		t.Setenv("TMPDIR", tmp)

		if got := temporaryParent(); got != want {
			t.Errorf("TMPDIR=%s: got %s, want %s", tmp, got, want)
		}
	}
}
