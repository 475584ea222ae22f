package objstore_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/objstore"
)

func TestFileLocationsOfTheSameObject(t *testing.T) {
	dir := t.TempDir()
	s := open(t, "file://"+dir, objstore.S3{})
	must(t, s.Put(t.Context(), "file://"+dir+"/a b/ü", strings.NewReader("x")))
	for _, l := range []string{
		"file:" + dir + "/a b/ü", "file://" + dir + "/a%20b/%C3%BC",
		"file:" + dir + "/a%20b/ü", "file://" + dir + "//a b/./ü",
	} {
		if got, err := s.Read(t.Context(), l); string(got) != "x" || err != nil {
			t.Errorf("%s: %q, %v", l, got, err)
		}
	}
}

func TestInjectedFullDiskLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	s := open(t, "file://"+dir, objstore.S3{})
	err := s.Put(t.Context(), "file://"+dir+"/a/b", &failing{bytes.NewReader(noise(1 << 20)), unix.ENOSPC})
	if !errors.Is(err, objstore.ErrFull) || objstore.Kind(err) != "full" || !strings.Contains(err.Error(), dir+"/a/b") {
		t.Errorf("%v, want ErrFull and the object's name", err)
	}
	left, err := os.ReadDir(filepath.Join(dir, "a"))
	if len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestMissingRootIsNotRecreated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mount")
	s := open(t, "file://"+dir, objstore.S3{})
	must(t, s.Put(t.Context(), "file://"+dir+"/a/b", strings.NewReader("x")))
	must(t, os.Rename(dir, dir+".away"))
	at := "file://" + dir + "/a/b"
	_, err := s.Read(t.Context(), at)
	_, err2 := s.Size(t.Context(), at)
	_, err3 := s.Folders(t.Context(), "file://"+dir+"/a/")
	for i, err := range []error{
		err, err2, err3, s.Put(t.Context(), at, strings.NewReader("y")), s.PutIfAbsent(t.Context(), at, nil),
		s.Delete(t.Context(), []string{at}),
		s.List(t.Context(), "file://"+dir+"/", func(objstore.Object) error { return nil }),
	} {
		if !errors.Is(err, objstore.ErrGone) || errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%d: %v, want ErrGone", i, err)
		}
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the directory was re-created")
	}
	must(t, os.Rename(dir+".away", dir))
	if got, err := s.Read(t.Context(), at); string(got) != "x" || err != nil {
		t.Errorf("after the directory returned: %q, %v", got, err)
	}
}

func TestAListingFailsIfItsRootGoesAway(t *testing.T) {
	for _, next := range []string{"b", "b/c"} {
		dir := filepath.Join(t.TempDir(), "mount")
		root := "file://" + dir + "/"
		s := open(t, root, objstore.S3{})
		must(t, s.PutIfAbsent(t.Context(), root+"a", nil))
		must(t, s.PutIfAbsent(t.Context(), root+next, nil))

		err := s.List(t.Context(), root, func(objstore.Object) error { return os.Rename(dir, dir+".away") })
		if !errors.Is(err, objstore.ErrGone) {
			t.Errorf("before %s: %v, want ErrGone", next, err)
		}
	}
}

func TestReadOnlyDirectoryIsDenied(t *testing.T) {
	if os.Getuid() == 0 { // root ignores modes, so use a file in place of a directory
		dir := t.TempDir()
		s := open(t, "file://"+dir, objstore.S3{})
		must(t, os.WriteFile(filepath.Join(dir, "a"), nil, 0o600))
		err := s.Put(t.Context(), "file://"+dir+"/a/b", strings.NewReader("x"))
		if err == nil || !strings.Contains(err.Error(), "not a directory") {
			t.Errorf("a file instead of a directory: %v", err)
		}
		return
	}
	dir := t.TempDir()
	s := open(t, "file://"+dir, objstore.S3{})
	must(t, os.Chmod(dir, 0o555))
	if err := s.Put(t.Context(), "file://"+dir+"/a/b", strings.NewReader("x")); !errors.Is(err, objstore.ErrDenied) {
		t.Errorf("%v, want ErrDenied", err)
	}
}

func TestUnfinishedFilesAreListedOnceTheyAreADayOld(t *testing.T) {
	dir := t.TempDir()
	s := open(t, "file://"+dir, objstore.S3{})
	must(t, os.WriteFile(filepath.Join(dir, ".unfinished-1"), []byte("x"), 0o600))
	list := func() (names []string) {
		must(t, s.List(t.Context(), "file://"+dir+"/", func(o objstore.Object) error {
			names = append(names, o.Location)
			return nil
		}))
		return names
	}
	if names := list(); len(names) > 0 {
		t.Errorf("listed %q", names)
	}
	old := time.Now().Add(-25 * time.Hour)
	must(t, os.Chtimes(filepath.Join(dir, ".unfinished-1"), old, old))
	if names := list(); len(names) != 1 {
		t.Errorf("after a day, listed %q", names)
	}
	must(t, s.Delete(t.Context(), list()))
	if names := list(); len(names) > 0 {
		t.Errorf("after the deletion, listed %q", names)
	}
}
