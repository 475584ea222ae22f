package tiermove_test

import (
	"context"
	"errors"
	"maps"
	"path"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tiermove"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// rig is a tier with a compacted table, which has delete files and hidden files, and an empty target.
type rig struct {
	*tiertest.Rig
	part           *workertest.Part
	source, target movestate.Place
}

const backupName = "_backup/cluster/000000000001.backup"

func newRig(t *testing.T) *rig {
	t.Parallel()
	r := &rig{Rig: tiertest.New(t)}
	r.source = movestate.Place{Store: r.Plain, Folder: r.Root + "/"}
	r.target = newPlace(t)
	r.part = r.Tiered("t", map[string]string{"cleanup.policy": "compact"})

	r.write("abcdefghijWXYZ")
	r.write("aBz")
	put(t, r.source, backupName, "first")
	return r
}

func newPlace(t *testing.T) movestate.Place {
	p, _ := movestate.Directory(t.Context(), "file://"+t.TempDir()+"/a/longer/path/")
	return p
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func requireError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func errorOf(_ tiermove.Result, err error) error { return err }

func put(t *testing.T, p movestate.Place, name, text string) {
	check(t, p.Store.Put(t.Context(), p.Folder+name, strings.NewReader(text)))
}

// contents returns a place's objects by name, without the steps of moves.
func contents(t *testing.T, p movestate.Place) map[string]string {
	all := map[string]string{}
	check(t, p.Store.List(t.Context(), p.Folder, func(o objstore.Object) error {
		data, err := p.Store.Read(t.Context(), o.Location)
		if !strings.Contains(o.Location, movestate.Prefix) {
			all[strings.TrimPrefix(o.Location, p.Folder)] = string(data)
		}
		return err
	}))
	return all
}

func isUsable(t *testing.T, p movestate.Place) bool {
	_, err := p.Check(t.Context())
	if !errors.Is(err, movestate.ErrWrongStore) {
		check(t, err)
	}
	return err == nil && len(contents(t, p)) > 0
}

func stoppedMover(source, target movestate.Place) *tiermove.Mover {
	stopped := func(context.Context) (string, error) { return "", nil }
	return &tiermove.Mover{Source: source, Target: target, Running: stopped}
}

func (r *rig) mover() *tiermove.Mover { return stoppedMover(r.source, r.target) }

// moverOn returns a mover that reaches both places through one store.
func (r *rig) moverOn(s objstore.Store) *tiermove.Mover {
	m := r.mover()
	m.Source.Store = s
	m.Target.Store = s
	return m
}

func (r *rig) write(keys string) {
	tiertest.WriteKeys(r.part, keys)
	r.Tick()
}

func (r *rig) dataFile() (name string) {
	files, _ := r.Files(r.part)
	return strings.TrimPrefix(files[0].Location, r.source.Folder)
}

// finish finishes the move, and checks that the target alone has the source's keys and backup.
func (r *rig) finish() {
	r.Helper()
	check(r.T, errorOf(r.mover().Finish(r.Context())))
	if isUsable(r.T, r.source) || !isUsable(r.T, r.target) {
		r.Fatal("the target is not the only usable store")
	}

	moved := *r.Rig
	entry := r.Tables.List[0]
	entry.Location = r.target.Folder + path.Base(entry.Location)
	moved.Tables = &tiertest.Registry{}
	moved.Tables.List = append(moved.Tables.List, entry)
	moved.Plain = objstore.Guard(r.Plain, func(_ context.Context, _ bool, locations ...string) error {
		if !strings.HasPrefix(locations[0], r.target.Folder) {
			return objstore.ErrGone
		}
		return nil
	})
	if got, want := moved.LiveKeys(r.part), r.LiveKeys(r.part); !maps.Equal(got, want) {
		r.Fatalf("the target has the keys %v, want %v", got, want)
	}

	copies := contents(r.T, r.target)
	if copies[backupName] != contents(r.T, r.source)[backupName] {
		r.Fatalf("the target's backup is %q", copies[backupName])
	}
	for name, data := range copies {
		if strings.Contains(data, r.source.Folder) {
			r.Fatalf("%s still names the source", name)
		}
	}
}
