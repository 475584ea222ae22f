package tiermove_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
)

func TestAMoveThatDiesAtAnyRequestCanBeFinishedOrCanceled(t *testing.T) {
	r := newRig(t)
	before := contents(t, r.source)
	for _, how := range []storetest.How{storetest.Before, storetest.After} {
		tiertest.AtEach(t, "requests", 13, 80, func(n int) bool {
			r.target = newPlace(t)
			cut := storetest.NewCut(r.target.Store)
			cut.Limit(n, how, nil)
			_, _ = r.moverOn(cut).Finish(t.Context())

			decided := isUsable(t, r.target)
			if decided && isUsable(t, r.source) {
				t.Fatalf("after request %d, both stores are usable", n)
			}
			if decided {
				requireError(t, r.mover().Cancel(t.Context()), "already finished")
			} else if (n+int(how))%2 == 0 {
				if err := r.mover().Cancel(t.Context()); err != nil { // The target may not have been claimed yet.
					requireError(t, err, "holds no copy")
				}
				if !isUsable(t, r.source) || len(contents(t, r.target)) > 0 {
					t.Fatalf("after request %d, canceling does not undo the move", n)
				}
			}

			r.finish()
			if !maps.Equal(contents(t, r.source), before) {
				t.Fatalf("after request %d, the source has changed", n)
			}
			check(t, r.source.Remove(t.Context(), movestate.Closed))
			check(t, r.source.Remove(t.Context(), movestate.Leaving))
			return cut.Dead()
		})
	}
}

func TestALaterPassCopiesChangesAndDropsWhatTheSourceDoesNotNeed(t *testing.T) {
	r := newRig(t)
	const collected, kept, secret = "_l0/1/a.l0", "_l0/2/b.l0", "_served/key"
	orphan := r.dataFile() + ".orphan"
	for _, name := range []string{collected, kept, orphan, secret} {
		put(t, r.source, name, "records")
	}
	check(t, errorOf(r.mover().Copy(t.Context())))
	again, err := r.mover().Copy(t.Context())
	if err != nil || again.CopiedBytes != 0 || again.Tables != 1 || again.Finished {
		t.Fatalf("a repeated copy: %+v, %v", again, err)
	}

	r.write("cD")
	put(t, r.source, backupName, "later")
	check(t, r.Plain.Delete(t.Context(), []string{r.source.Folder + collected}))
	r.finish()

	got := contents(t, r.target)
	if got[collected]+got[orphan]+got[secret] != "" || got[kept] != "records" {
		t.Errorf("the target has %v", slices.Sorted(maps.Keys(got)))
	}
}

func TestATableThatIsBeingDeletedLeavesTheTarget(t *testing.T) {
	r := newRig(t)
	check(t, errorOf(r.mover().Copy(t.Context())))
	r.setProperty(tables.DeletingProperty, "true")

	check(t, errorOf(r.mover().Finish(t.Context())))
	if got := contents(t, r.target); len(got) != 1 {
		t.Errorf("the target has %v", slices.Sorted(maps.Keys(got)))
	}
}

func TestAnErasureCutsTheHistoryAgainInTheTarget(t *testing.T) {
	r := newRig(t)
	r.setProperty("korvet.erasure", `{"requested":1,"stage":"grace","cut":2}`)
	r.finish()

	location := r.target.Folder + path.Base(r.Tables.List[0].Location)
	moved := remote.DiscoverAt(t.Context(), remote.Settings{}, r.target.Store, location)
	check(t, moved.Err)
	if e := expunge.ErasureOf(moved.State); e.RequestedMs != 1 || e.Stage != expunge.StageFiles {
		t.Errorf("the target has the erasure %+v", e)
	}
}

func (r *rig) setProperty(name, value string) {
	_, state := r.Files(r.part)
	_, err := r.Opened(r.part).SetProperties(r.Context(), state, map[string]string{name: value})
	check(r.T, err)
}

func TestAChangedCopyIsReplaced(t *testing.T) {
	r := newRig(t)
	check(t, errorOf(r.mover().Copy(t.Context())))
	for name, data := range contents(t, r.target) {
		put(t, r.target, name, strings.Repeat("x", len(data)))
	}
	r.finish()
}

func TestADeletedCopyThatIsStillListedIsWrittenAgain(t *testing.T) {
	r := newRig(t)
	put(t, r.source, "_cluster/id", "")
	check(t, errorOf(r.mover().Copy(t.Context())))

	store := storetest.Lagging{Store: r.target.Store}
	copies := contents(t, r.target)
	for name, data := range copies {
		store.Deleted = append(store.Deleted, objstore.Object{Location: r.target.Folder + name, Size: int64(len(data))})
		check(t, store.Delete(t.Context(), []string{r.target.Folder + name}))
	}

	check(t, errorOf(r.moverOn(store).Copy(t.Context())))
	if got := contents(t, r.target); !maps.Equal(got, copies) {
		t.Errorf("the target has %d of %d files", len(got), len(copies))
	}
}

func TestADeletedBackupThatIsStillListedPostponesTheMove(t *testing.T) {
	r := newRig(t)
	deleted := objstore.Object{Location: r.source.Folder + "_backup/cluster/000000000000.backup", Size: 5}
	store := storetest.Lagging{Store: r.target.Store, Deleted: []objstore.Object{deleted}}

	requireError(t, errorOf(r.moverOn(store).Finish(t.Context())), "repeat the command")
	r.finish()
}

// faulty changes how data files are written and read.
type faulty struct {
	objstore.Store
	put  func(io.Reader) (io.Reader, error)
	read error
}

func (f faulty) Put(ctx context.Context, location string, body io.Reader) (err error) {
	if f.put != nil && strings.HasSuffix(location, ".parquet") {
		body, err = f.put(body)
	}
	if err != nil {
		return err
	}
	return f.Store.Put(ctx, location, body)
}

func (f faulty) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	if f.read != nil {
		return f.read
	}
	return f.Store.ReadRange(ctx, location, p, off)
}

func TestAFailingStoreLeavesTheSourceInUse(t *testing.T) {
	r := newRig(t)
	for want, store := range map[string]faulty{
		"store is full": {put: func(io.Reader) (io.Reader, error) { return nil, objstore.ErrFull }},
		"other bytes": {put: func(body io.Reader) (io.Reader, error) {
			n, err := io.Copy(io.Discard, body)
			return strings.NewReader(strings.Repeat("x", int(n))), err
		}},
		"broken": {read: fmt.Errorf("broken: %w", io.ErrUnexpectedEOF)},
	} {
		store.Store = r.target.Store
		requireError(t, errorOf(r.moverOn(store).Finish(t.Context())), want)
		if !isUsable(t, r.source) || isUsable(t, r.target) {
			t.Fatalf("%s: the source is not the only usable store", want)
		}
	}
	r.finish()
}

func TestAMoveToALostTargetCanBeCanceled(t *testing.T) {
	r := newRig(t)
	check(t, errorOf(r.mover().Copy(t.Context())))
	lost := storetest.NewCut(r.target.Store)
	lost.Limit(0, storetest.Before, nil)
	first := r.mover()
	first.Target.Store = lost

	r.target = newPlace(t)
	requireError(t, errorOf(r.mover().Copy(t.Context())), "has begun")
	requireError(t, first.Cancel(t.Context()), "delete any copy yourself")
	r.finish()
}

func TestUnsafeMovesAreRefused(t *testing.T) {
	r := newRig(t)
	used := newPlace(t)
	put(t, used, "_cluster/other", "")
	inside := movestate.Place{Store: r.Plain, Folder: r.source.Folder + "inside/"}

	requireError(t, errorOf(stoppedMover(r.source, used).Copy(t.Context())), "_cluster/other")
	requireError(t, errorOf(stoppedMover(r.source, r.source).Copy(t.Context())), "not empty")
	requireError(t, errorOf(stoppedMover(r.source, inside).Copy(t.Context())), "inside each other")
	requireError(t, errorOf(stoppedMover(newPlace(t), r.target).Copy(t.Context())), "is empty")

	r.finish()
	requireError(t, errorOf(stoppedMover(used, r.target).Copy(t.Context())), "not empty")

	check(t, r.Plain.Clear(t.Context(), r.target.Folder)) // as if it were not mounted
	requireError(t, errorOf(r.mover().Finish(t.Context())), "does not hold the copy")
	requireError(t, r.mover().Cancel(t.Context()), "does not hold the copy")
}

func TestMissingAndForeignFilesAreNamedBeforeTheStop(t *testing.T) {
	r := newRig(t)
	check(t, r.Plain.Delete(t.Context(), []string{r.source.Folder + r.dataFile()}))
	requireError(t, errorOf(r.mover().Copy(t.Context())), r.dataFile())
	requireError(t, errorOf(r.mover().Finish(t.Context())), r.dataFile())

	r.setProperty("write.data.path", "file:///elsewhere")
	requireError(t, errorOf(r.mover().Copy(t.Context())), "file:///elsewhere")
}

func TestALinkedFolderDoesNotStayBehindSilently(t *testing.T) {
	r := newRig(t)
	check(t, os.Symlink(t.TempDir(), strings.TrimPrefix(r.source.Folder, "file://")+"_l0"))
	requireError(t, errorOf(r.mover().Copy(t.Context())), "symbolic link")
}

func TestTheLatestBackupStaysTheLatest(t *testing.T) {
	r := newRig(t)
	const older = "_backup/older/000000000009.backup"
	check(t, errorOf(r.mover().Copy(t.Context())))
	put(t, r.source, older, "of another cluster")
	check(t, os.Chtimes(strings.TrimPrefix(r.source.Folder, "file://")+older, time.Time{}, time.Unix(1e9, 0)))
	r.finish()

	found, err := recoveryfile.NewArchive(r.Plain, r.target.Folder).Newest(t.Context(), "")
	if err != nil || !slices.Equal(found.Corrupt, []string{r.target.Folder + backupName}) {
		t.Errorf("a recovery tries %v: %v", found.Corrupt, err)
	}
}

func TestAProcessThatStartsDuringTheLastPassLosesNothing(t *testing.T) {
	r := newRig(t)
	m := r.mover()
	m.Running = func(context.Context) (string, error) {
		if isUsable(t, r.source) {
			return "", nil
		}
		r.write("k")
		return "broker 1", nil
	}

	requireError(t, errorOf(m.Finish(t.Context())), "broker 1 started")
	r.finish()
}

func TestFinishCopiesUntilTheClusterStops(t *testing.T) {
	r := newRig(t)
	running := "broker 1"
	m := r.mover()
	m.Running = func(context.Context) (string, error) { return running, nil }
	m.AskToStop = func(string) {
		if contents(t, r.target)[r.dataFile()] == "" || !isUsable(t, r.source) {
			t.Error("the cluster is to stop before the copy, or cannot restart")
		}
		r.write("k")
		running = ""
	}

	check(t, errorOf(m.Finish(t.Context())))
	r.finish()
}

func TestCancelDoesNotClaimWhatItHasNotDone(t *testing.T) {
	r := newRig(t)
	check(t, errorOf(r.mover().Copy(t.Context())))
	requireError(t, stoppedMover(r.target, r.target).Cancel(t.Context()), "the former store")

	check(t, r.Plain.Clear(t.Context(), r.target.Folder)) // as if it were not mounted
	requireError(t, r.mover().Cancel(t.Context()), "delete any copy yourself")
}

func TestAMoveCannotFinishWhileItIsCanceled(t *testing.T) {
	r := newRig(t)
	m := r.mover()
	m.Running = func(context.Context) (string, error) {
		ctx, kill := context.WithCancel(t.Context())
		defer kill()
		canceler := r.mover()
		canceler.Target.Store = objstore.Guard(r.Plain, func(context.Context, bool, ...string) error {
			kill() // at its first request to the target
			return ctx.Err()
		})
		_ = canceler.Cancel(ctx)
		return "", nil
	}

	requireError(t, errorOf(m.Finish(t.Context())), "taken the move over")
}

func TestAnOvertakenRunDeletesNothing(t *testing.T) {
	r := newRig(t)
	overtake := sync.OnceFunc(func() { _, _ = r.mover().Finish(t.Context()) })
	slow := objstore.Guard(r.target.Store, func(_ context.Context, _ bool, locations ...string) error {
		if len(locations) > 0 && strings.HasSuffix(locations[0], ".avro") {
			overtake()
		}
		return nil
	})

	requireError(t, errorOf(r.moverOn(slow).Copy(t.Context())), "taken the move over")
	r.finish()
}
