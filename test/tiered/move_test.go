package tiered

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// commandSettings returns the flags with which a command finds Redis and the store.
func (w *world) commandSettings() []string {
	return slices.Concat([]string{"--redis-uri", w.Redis.URI()}, w.place.args)
}

// requireNoStart checks that a broker with another store exits, and says why.
func (w *world) requireNoStart(p place, why string) {
	w.Helper()
	b := harness.Prepare(w.T, harness.Options{Own: true, Redis: w.Redis, Args: p.args})
	b.Launch()
	if b.AwaitExit() == 0 || !strings.Contains(b.Logs(), why) {
		w.Fatalf("the log lacks %q:\n%s", why, b.Logs())
	}
}

// continueOn deletes the former store, and starts the broker on the new one.
func (w *world) continueOn(p place) {
	if err := os.RemoveAll(filepath.Join(w.place.folder, "korvet")); err != nil {
		w.Fatal(err)
	}

	w.place = p
	w.AddArgs(p.args...)
	w.Restart()
	w.connect()
}

// killRepeatedly runs a command, and kills it later each time, until it succeeds.
func killRepeatedly(t *testing.T, args ...string) {
	for life := 20 * time.Millisecond; ; life += life / 4 {
		command := exec.CommandContext(t.Context(), harness.Binary(t), args...)
		var out strings.Builder
		command.Stderr = &out
		if err := command.Start(); err != nil {
			t.Fatal(err)
		}

		kill := time.AfterFunc(life, func() { _ = command.Process.Kill() })
		err := command.Wait()
		kill.Stop()
		if err == nil {
			return
		}
		if command.ProcessState.Exited() {
			t.Fatalf("%v: %s", err, &out)
		}
	}
}

func TestTheTierMovesBetweenStores(t *testing.T) {
	if testing.Short() {
		t.Skip("moves three times")
	}
	t.Parallel()
	w := start(t, places["file"](t))
	w.create("events", 1, tiered("segment.ms=1000"))
	end := int64(0)
	extend := func() {
		w.produce("events", 0, end, end+3000)
		end += 3000
		w.awaitDropped("events", 0, end)
	}

	for _, kind := range []string{"s3", "s3", "file"} {
		source, target := w.place, places[kind](t)
		move := harness.MoveArgs(t, w.commandSettings(), target.args)
		extend()
		killRepeatedly(t, move...)
		w.requireNoStart(target, "is unfinished")

		extend()
		w.Stop()
		killRepeatedly(t, append(move, "--finish")...)
		w.requireNoStart(source, "the tier has moved")

		w.continueOn(target)
		w.requireNoStart(source, "the tier has moved")
		w.consume("events", 0, 0, end)
	}
	w.ExpectNoRestore()

	redistest.Eventually(t, "events with the new locations", func() bool {
		events := harness.Command(t, "consume", "__remote_log_metadata", "--exit-at-end", "-b", w.Addr)
		if strings.Contains(events, "DELETE_PARTITION") {
			t.Fatalf("a move was announced as a deletion:\n%s", events)
		}
		return strings.Contains(events, w.place.folder)
	})
}

func TestAMoveOutlastsTheRewindAndLossOfRedis(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts Redis and the broker")
	}
	t.Parallel()
	source, target := places["file"](t), places["s3"](t)
	options := harness.Options{Own: true, Redis: redistest.Start(t), Args: slices.Concat(quick, source.args)}
	w := &world{T: t, place: source, Broker: harness.Start(t, options)}
	w.connect()
	w.create("events", 1, tiered("segment.ms=1000"))
	w.produce("events", 0, 0, 100)
	w.awaitDropped("events", 0, 100)
	w.Redis.Do("SAVE")

	harness.MoveTier(t, w.commandSettings(), target.args, w.Broker)
	w.continueOn(target)
	w.produce("events", 0, 100, 200)
	w.awaitDropped("events", 0, 200)

	w.Redis.Kill()
	w.Redis.Restart() // from the snapshot, under the running broker
	redistest.Eventually(t, "Redis to learn of the move again", func() bool {
		return strings.Contains(w.Redis.Text("HGET", "korvet:storage:tables", "events"), "s3://")
	})
	w.connect()
	w.produce("events", 0, 200, 300)
	w.consume("events", 0, 0, 300)
	w.awaitDropped("events", 0, 300)

	last := places["file"](t)
	harness.MoveTier(t, w.commandSettings(), last.args, w.Broker)
	w.Redis.RestartEmpty()
	out, err := exec.Command(harness.Binary(t), append([]string{"recover"}, w.commandSettings()...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "the tier has moved") {
		t.Fatalf("a recovery from the former store: %v: %s", err, out)
	}

	harness.Command(t, append([]string{"recover", "--redis-uri", w.Redis.URI()}, last.args...)...)
	w.continueOn(last)
	w.produce("events", 0, 300, 400)
	w.consume("events", 0, 0, 400)
}

// The erasure is in its grace period during the move, so the source still has the files that it is about to delete.
func TestAMoveDoesNotUndoAnErasure(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for an erasure")
	}
	t.Parallel()
	x := newErasing(t, startForErasure(t, places["file"](t), quick...), "orders", "cleanup.policy=compact")
	x.add(90, true)
	x.awaitCopied()
	x.deleteByPosition()
	target := places["file"](t)
	inTarget := func() []string {
		s := x.newSearch()
		s.inFolder(target.folder)
		return s.found
	}
	harness.Command(t, harness.MoveArgs(t, x.settings, target.args)...)
	if len(inTarget()) == 0 {
		t.Fatal("the first pass has not copied the deleted rows")
	}

	x.eraseAnd(func(command *exec.Cmd) {
		x.await("the grace period", func() bool { return strings.Contains(x.property("korvet.erasure"), `"stage":"grace"`) })
		_ = command.Process.Signal(os.Interrupt)
	}, "--grace", "1h")
	harness.MoveTier(t, x.settings, target.args, x.Broker)
	x.requireStored("/data/partition=0/")
	if found := inTarget(); len(found) > 0 {
		t.Fatalf("the target has the customer in %v", found)
	}

	x.Restart()
	x.settings = slices.Concat(x.settings, target.args)
	x.requireRemaining(x.erase("--grace", "1s"), erasecommand.PlaceStore)
	x.continueOn(target)
	x.requireRemaining(x.erase("--grace", "1s"))
	x.requireWorking()
}

func TestAMoveFinishesOnlyIfItsOwnClusterHasStopped(t *testing.T) {
	t.Parallel()
	source, target := places["file"](t), places["file"](t)
	own, trial := t.TempDir(), t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, DataDir: own, Args: source.args})
	harness.Start(t, harness.Options{Own: true, DataDir: trial}).Stop()
	other := harness.Start(t, harness.Options{Own: true})
	finish := slices.Clip(append(harness.MoveArgs(t, source.args, target.args), "--finish"))
	inDataDir := func(dir string) []string {
		return []string{"--korvet.redis.child=true", "--korvet.redis.data-dir=" + dir, fmt.Sprint("--korvet.redis.port=", redistest.FreePort(t))}
	}

	for want, settings := range map[string][]string{
		"is not known to use": inDataDir(trial),
		"another cluster":     {"--redis-uri", other.Redis.URI(), "--assume-stopped"},
		"cannot tell":         {"--redis-uri", fmt.Sprint("redis://127.0.0.1:", redistest.FreePort(t))},
	} {
		out, err := exec.Command(harness.Binary(t), append(finish, settings...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("with %v: %v: %s", settings, err, out)
		}
	}

	b.Stop()
	if out := harness.Command(t, append(finish, inDataDir(own)...)...); !strings.Contains(out, "has moved") {
		t.Errorf("with the broker's own directory: %s", out)
	}
}
