package datadir

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func load(t *testing.T, flags ...string) *config.Config {
	t.Helper()
	c, _, err := config.Load(config.Sources{NoFile: true, Flags: flags})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// tierOf returns the remote path that a broker with a child Redis in a directory chooses.
func tierOf(t *testing.T, dir string, flags ...string) (string, error) {
	t.Helper()
	c := load(t, append(flags, "--korvet.redis.child=true", "--korvet.redis.data-dir="+dir)...)
	err := ChooseTier(t.Context(), c, true, slog.New(slog.DiscardHandler))
	return c.Storage.Remote.Path, err
}

func expectTier(t *testing.T, dir, want string, flags ...string) {
	t.Helper()
	if got, err := tierOf(t, dir, flags...); got != want || err != nil {
		t.Errorf("with %v, the tier is %q, want %q; error %v", flags, got, want, err)
	}
}

func expectNoStart(t *testing.T, dir, want string, flags ...string) {
	t.Helper()
	if _, err := tierOf(t, dir, flags...); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("with %v: %v, want an error with %q", flags, err, want)
	}
}

func TestTheTierIsInTheDataDirectoryUnlessThatCannotWork(t *testing.T) {
	dir := t.TempDir()
	tier := "file://" + dir + "/tier"
	expectTier(t, dir, tier)
	expectTier(t, dir, tier, "--korvet.storage.layout=shared", "--korvet.storage.remote.overflow=true")
	expectTier(t, dir, "s3://bucket", "--korvet.storage.remote.path=s3://bucket")
	expectTier(t, dir, "", "--korvet.storage.remote.use-data-dir=false")
	expectTier(t, dir, "", "--korvet.namespace=a+b")
	t.Setenv("XDG_DATA_HOME", dir+"/100%") // A link there would be no better.
	expectTier(t, dir+"/100%", "")
	expectNoStart(t, dir+"/100%", "needs korvet.storage.remote.path", "--korvet.storage.layout=shared")

	c := Locate(*load(t, "--korvet.redis.data-dir="+dir))
	if c.Storage.Remote.Path != tier || !c.Redis.Child || !c.Overflows() {
		t.Errorf("a command finds %q, child %v", c.Storage.Remote.Path, c.Redis.Child)
	}
	c = Locate(*load(t, "--korvet.redis.data-dir="+dir, "--korvet.redis.uri=redis://redis.example"))
	if c.Storage.Remote.Path != "" {
		t.Errorf("a command for another Redis finds %q", c.Storage.Remote.Path)
	}
}

func TestTablesInTheDataDirectoryAreNeverLeftBehind(t *testing.T) {
	root := t.TempDir()
	first, second, third := filepath.Join(root, "first"), filepath.Join(root, "second"), filepath.Join(root, "third")
	expectTier(t, first, "file://"+first+"/tier")
	if err := errors.Join(os.MkdirAll(first+"/tier/korvet/_backup", 0o700), os.Rename(first, second)); err != nil {
		t.Fatal(err)
	}
	tier := "file://" + second + "/tier"
	expectTier(t, second, tier) // without tables it may move
	if err := os.Mkdir(second+"/tier/korvet/events-01234567-89abcdef", 0o700); err != nil {
		t.Fatal(err)
	}
	expectNoStart(t, second, "topics have tables", "--korvet.storage.remote.path=s3://bucket")
	expectNoStart(t, second, "topics have tables", "--korvet.storage.remote.use-data-dir=false")
	expectTier(t, second, tier, "--korvet.storage.remote.path="+tier)
	if err := os.Rename(second, third); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(third, second); err != nil {
		t.Fatal(err)
	}
	expectTier(t, third, tier)

	// Without the link the tier follows, also after a crash in the middle of that.
	replaced := filepath.Join(third, "tier", replacedFolder)
	unlisted := third + "/tier/korvet/events-01234567-89abcdef/data/1.parquet"
	err := errors.Join(os.Remove(second), os.Mkdir(filepath.Dir(unlisted), 0o700), os.WriteFile(unlisted, nil, 0o600),
		os.Mkdir(replaced, 0o700), os.Rename(third+"/tier/korvet", replaced+"/korvet"))
	if err != nil {
		t.Fatal(err)
	}
	expectTier(t, third, "file://"+third+"/tier")
	if !exists(unlisted) || !exists(third+"/tier/korvet/_move.opened") || exists(replaced) {
		t.Error("the tier has not been relocated whole")
	}
}

func TestAPathThatTablesCannotUseGetsALink(t *testing.T) {
	home := t.TempDir()
	t.Setenv("XDG_DATA_HOME", home)
	dir := filepath.Join(t.TempDir(), "a %41#b?c*")
	settings := *load(t, "--korvet.redis.data-dir="+dir)
	tier := DefaultTier(settings)
	link := strings.TrimPrefix(tier, "file://")

	expectTier(t, dir, tier)
	if target, err := os.Readlink(link); target != dir+"/tier" || !strings.HasPrefix(link, home) {
		t.Fatalf("%q leads to %q: %v", link, target, err)
	}
	if got := Locate(settings).Storage.Remote.Path; got != tier {
		t.Errorf("a command finds %q, want %q", got, tier)
	}

	// A lost link is made again.
	if err := errors.Join(os.MkdirAll(link+"/korvet/events-01234567-89abcdef", 0o700), os.Remove(link)); err != nil {
		t.Fatal(err)
	}
	expectTier(t, dir, tier)

	if err := os.CopyFS(dir+"copy", os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if got, err := tierOf(t, dir+"copy"); got == tier || !strings.Contains(got, home) {
		t.Errorf("a copy has the tier %q: %v", got, err)
	}
}
