package repository

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newWriter(t *testing.T, r *Repository) *Writer {
	t.Helper()
	w, err := NewWriter(t.Context(), r, new(tablecopy.Progress))
	must(t, err)
	return w
}

// backUp adds a backup with a file of Redis and one data file, keeps the newest backups, and returns the stored manifest.
func backUp(t *testing.T, w *Writer, redis string, keep int) *Manifest {
	t.Helper()
	ctx := t.Context()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "rows"), []byte("rows"), 0o600))
	source, _ := movestate.Directory(ctx, objstore.FileLocation(dir)+"/")

	data := tablecopy.File{Name: "rows", Size: 4, Constant: true}
	must(t, w.RemoveLeftovers(ctx, []tablecopy.File{data}))
	if _, has := w.Has(data); !has {
		must(t, w.Copy(ctx, source, data))
	}
	entry, _ := w.Has(data)
	part, err := w.Add(ctx, "appendonly.aof", strings.NewReader(redis))
	must(t, err)
	must(t, w.Commit(ctx, &Manifest{Time: time.Now(), Redis: []File{part}, Files: []File{entry}}))
	_, err = w.Prune(ctx, keep)
	must(t, err)

	m, err := w.repo.Find(ctx, "")
	must(t, err)
	return m
}

func expectWhole(t *testing.T, r *Repository, m *Manifest) {
	t.Helper()
	if damaged, err := r.Verify(t.Context(), m, new(tablecopy.Progress)); len(damaged) > 0 || err != nil {
		t.Errorf("backup %s has the damage %v, %v", m.ID, damaged, err)
	}
}

func TestAFileLargerThanAnObjectIsStoredInPieces(t *testing.T) {
	ctx := t.Context()
	r, err := Create(ctx, objstore.FileLocation(t.TempDir()), objstore.S3{})
	must(t, err)

	var previous *Manifest
	for _, c := range []struct{ size, pieces, format int }{{25, 3, 2}, {10, 1, 1}, {0, 1, 1}, {20, 2, 2}, {11, 2, 2}} {
		w := newWriter(t, r)
		w.pieceBytes = 10
		content := "abcdefghijklmnopqrstuvwxy"[:c.size]
		m := backUp(t, w, content, 2)

		var got strings.Builder
		must(t, r.Extract(ctx, m.Redis[0], new(tablecopy.Progress), func(content io.Reader) error {
			_, err := io.Copy(&got, content)
			return err
		}))
		if got.String() != content || len(m.Redis[0].pieces()) != c.pieces || m.Format != c.format {
			t.Errorf("%+v gives %q as %+v in format %d", c, got.String(), m.Redis[0], m.Format)
		}
		if previous != nil {
			expectWhole(t, r, previous)
		}
		previous = m
	}

	if objects := newWriter(t, r).listed; len(objects) != 5 {
		t.Errorf("two backups of two pieces and one data file have the objects %v", objects)
	}
	must(t, r.Store.Delete(ctx, []string{r.Folder + filesFolder + previous.Redis[0].pieces()[1].object}))
	if damaged, err := r.Verify(ctx, previous, new(tablecopy.Progress)); len(damaged) != 1 || err != nil {
		t.Errorf("without a piece, the backup has the damage %v, %v", damaged, err)
	}
}

func TestAFileThatIsCutOffIsNotAdded(t *testing.T) {
	r, err := Create(t.Context(), objstore.FileLocation(t.TempDir()), objstore.S3{})
	must(t, err)
	w := newWriter(t, r)
	w.pieceBytes = 10

	for _, size := range []int{0, 5, 10, 15} {
		content := io.MultiReader(strings.NewReader(strings.Repeat("x", size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		if _, err := w.Add(t.Context(), "appendonly.aof", content); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a failure after %d bytes gives %v", size, err)
		}
	}
}

// agingBucket is an S3 server whose objects a test moves to other storage classes. All are dated years ago.
type agingBucket struct {
	mu      sync.Mutex
	objects map[string]*agingObject // by path
}

type agingObject struct {
	content  string
	class    string
	readable bool
}

func (b *agingBucket) transition(part, class string, readable bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for path, o := range b.objects {
		if strings.Contains(path, part) {
			o.class = class
			o.readable = readable
		}
	}
}

func (b *agingBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()

	o := b.objects[r.URL.Path]
	switch query := r.URL.Query(); {
	case query.Has("list-type"):
		b.list(w, query.Get("prefix"))
	case query.Has("delete"):
		for path := range b.objects {
			if strings.Contains(string(body), ">"+strings.TrimPrefix(path, "/b/")+"<") {
				delete(b.objects, path)
			}
		}
		fmt.Fprint(w, "<DeleteResult/>")
	case r.Method == http.MethodDelete:
		delete(b.objects, r.URL.Path)
	case r.Method == http.MethodPut:
		b.objects[r.URL.Path] = &agingObject{string(body), "STANDARD", true}
	case o == nil:
		w.WriteHeader(http.StatusNotFound)
	case o.readable:
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(o.content))
	case r.Method == http.MethodHead:
		w.Header().Set("X-Amz-Archive-Status", "ARCHIVE_ACCESS")
	default:
		http.Error(w, "<Error><Code>InvalidObjectState</Code></Error>", http.StatusForbidden)
	}
}

func (b *agingBucket) list(w io.Writer, prefix string) {
	fmt.Fprint(w, "<ListBucketResult>")
	for path, o := range b.objects {
		if key := strings.TrimPrefix(path, "/b/"); strings.HasPrefix(key, prefix) {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><StorageClass>%s</StorageClass>"+
				"<LastModified>2020-01-01T00:00:00Z</LastModified></Contents>", key, len(o.content), o.class)
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

func newAgingBucket(t *testing.T) (*agingBucket, *Repository) {
	b := &agingBucket{objects: map[string]*agingObject{}}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)

	r, err := Create(t.Context(), "s3://b", objstore.S3{
		Region: "r", Endpoint: server.URL, PathStyle: true, AccessKeyID: "k", SecretAccessKey: "s",
	})
	must(t, err)
	return b, r
}

func TestANewBackupSharesNoArchivedCopy(t *testing.T) {
	for _, class := range []string{"GLACIER", "DEEP_ARCHIVE", "INTELLIGENT_TIERING"} {
		t.Run(class, func(t *testing.T) {
			b, r := newAgingBucket(t)
			old := backUp(t, newWriter(t, r), "redis", 3)
			for range 2 {
				b.transition(filesFolder, class, false)
				expectWhole(t, r, backUp(t, newWriter(t, r), "redis", 3))
			}
			if damaged, err := r.Verify(t.Context(), old, new(tablecopy.Progress)); len(damaged) > 0 || !errors.Is(err, objstore.ErrArchived) {
				t.Errorf("the archived backup has the damage %v, %v", damaged, err)
			}

			// The new copy is shared, also after the archived ones were deleted.
			for range 2 {
				w := newWriter(t, r)
				expectWhole(t, r, backUp(t, w, "redis", 1))
				if w.progress.Written() != int64(len("redis")) {
					t.Errorf("the next backup has copied %d bytes", w.progress.Written())
				}
			}
		})
	}
}

func TestCopiesInReadableClassesAreShared(t *testing.T) {
	for _, class := range []string{"GLACIER_IR", "STANDARD_IA", "INTELLIGENT_TIERING"} {
		b, r := newAgingBucket(t)
		old := backUp(t, newWriter(t, r), "redis", 1)
		b.transition(filesFolder, class, true)
		if m := backUp(t, newWriter(t, r), "redis", 1); m.Files[0] != old.Files[0] {
			t.Errorf("the copy in %s was replaced", class)
		}
	}
}

func TestAnArchivedManifestStopsABackupWithAdvice(t *testing.T) {
	b, r := newAgingBucket(t)
	backUp(t, newWriter(t, r), "redis", 1)
	b.transition(manifestsFolder, "GLACIER", false)

	_, err := NewWriter(t.Context(), r, new(tablecopy.Progress))
	if !errors.Is(err, objstore.ErrArchived) || !strings.Contains(err.Error(), "lifecycle rule") {
		t.Errorf("got %v", err)
	}
}
