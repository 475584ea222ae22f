package install

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fakeShell refuses the extensions if one of them is forged.
const fakeShell = "#!/bin/sh\n! grep -rh forged \"$HOME\"\n"

// mirror is a package index with a login, and a repository of extensions.
type mirror struct {
	Options
	t         *testing.T
	files     map[string][]byte // by name
	downloads atomic.Int32
}

func newMirror(t *testing.T, shell []byte, extension func(name string) []byte) *mirror {
	m := &mirror{t: t, files: map[string][]byte{}}
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	m.Dir = filepath.Join(t.TempDir(), "it's new")
	m.Source = Source{Index: strings.Replace(server.URL, "//", "//ann:s3cret@", 1) + "/simple", Repository: server.URL}
	m.Progress = func(string) {}

	for _, w := range pins[ThisSystem] {
		content := shell
		if name, ok := w.extension(); ok {
			content = extension(name)
		}

		var body bytes.Buffer
		archive := zip.NewWriter(&body)
		must(must(archive.CreateHeader(&zip.FileHeader{Name: w.member()})).Write(content))
		must(0, archive.Close())
		m.files[w.file] = body.Bytes()
		m.wheels = append(m.wheels, wheel{w.file, int64(body.Len()), fmt.Sprintf("%x", sha256.Sum256(body.Bytes()))})
	}
	return m
}

func newFakeMirror(t *testing.T) *mirror {
	return newMirror(t, []byte(fakeShell), func(string) []byte { return []byte("wheel") })
}

func (m *mirror) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, password, _ := r.BasicAuth()
	content, found := m.files[path.Base(r.URL.Path)]
	inRepository := path.Dir(r.URL.Path) == "/v"+Version+"/"+platform()
	switch {
	case !inRepository && password != "s3cret":
		w.WriteHeader(http.StatusUnauthorized)
	case strings.HasPrefix(r.URL.Path, "/simple/duckdb-"):
		for name := range m.files {
			fmt.Fprintf(w, `<a href="http://%s/files/%s#sha256=0">file</a>`, r.Host, name)
		}
	case found:
		m.downloads.Add(1)
		_, _ = w.Write(content)
	default:
		http.NotFound(w, r)
	}
}

// publish adds an extension to the repository.
func (m *mirror) publish(name string, content []byte) {
	var body bytes.Buffer
	w := must(gzip.NewWriterLevel(&body, gzip.NoCompression))
	must(w.Write(content))
	must(0, w.Close())
	m.files[name+extensionSuffix+".gz"] = body.Bytes()
}

func (m *mirror) expectInstall(wantChange bool) {
	m.t.Helper()
	if changed, err := m.install(m.t.Context()); err != nil || changed != wantChange {
		m.t.Fatalf("got %t, %v; want %t", changed, err, wantChange)
	}
}

func (m *mirror) expectExtension(name string, want []byte) {
	m.t.Helper()
	if got := must(os.ReadFile(must(Find(m.Dir)).extension(name))); !bytes.Equal(got, want) {
		m.t.Errorf("%s is %.20q, want %.20q", name, got, want)
	}
}

func TestTheRepositoryComesFirstAndTheIndexStandsIn(t *testing.T) {
	m := newFakeMirror(t)
	m.publish("avro", []byte("repository"))
	m.publish("httpfs", []byte("forged"))
	m.expectInstall(true)
	m.expectExtension("avro", []byte("repository"))
	m.expectExtension("httpfs", []byte("wheel"))
}

func TestDuckDBRefusesAChangedExtension(t *testing.T) {
	genuine := must(Find(harness.InstalledDuckDB(t)))
	read := func(name string) []byte { return must(os.ReadFile(genuine.extension(name))) }
	m := newMirror(t, must(os.ReadFile(genuine.Program)), read)

	// Without its wheel, avro can come only from the repository.
	delete(m.files, m.wheels[1].file)
	m.publish("avro", read("avro"))
	m.publish("httpfs", bytes.Replace(read("httpfs"), []byte("Unable to"), []byte("unable to"), 1))

	m.expectInstall(true)
	m.expectExtension("httpfs", read("httpfs"))
	if got := m.downloads.Load(); got != 5 {
		t.Errorf("%d files were downloaded, want the four and the changed one", got)
	}
}

func TestConcurrentInstallationsDownloadOnceAndALaterOneRepairs(t *testing.T) {
	m := newFakeMirror(t)
	must(0, os.MkdirAll(filepath.Join(m.Dir, partialFolder, "wheel", "left by a killed process"), 0o700))
	var running sync.WaitGroup
	for range 3 {
		running.Go(func() { must(m.install(t.Context())) })
	}
	running.Wait()
	m.expectInstall(false)
	if got := m.downloads.Load(); got != 4 {
		t.Errorf("%d files were downloaded", got)
	}

	must(0, os.WriteFile(must(Find(m.Dir)).extension("avro"), []byte("forged"), 0o600))
	m.expectInstall(true)
	m.expectExtension("avro", []byte("wheel"))
}

func TestAFailureLeavesNothing(t *testing.T) {
	for want, spoil := range map[string]func(m *mirror, interrupt func()){
		"SHA-256":         func(m *mirror, _ func()) { m.files[m.wheels[3].file][40]++ },
		"does not list":   func(m *mirror, _ func()) { delete(m.files, m.wheels[2].file) },
		"status 401":      func(m *mirror, _ func()) { m.Source.Index = m.Source.Repository },
		"must be a URL":   func(m *mirror, _ func()) { m.Source.Index += "%" },
		"duckdb download": func(m *mirror, _ func()) { m.Source = Source{Folder: t.TempDir()} },
		"canceled": func(m *mirror, interrupt func()) {
			m.Progress = func(string) {
				if m.downloads.Load() == 2 {
					interrupt()
				}
			}
		},
	} {
		m := newFakeMirror(t)
		ctx, cancel := context.WithCancel(t.Context())
		spoil(m, cancel)
		_, err := m.install(ctx)
		cancel()

		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("got %v, want %q", err, want)
		}
		if left := must(os.ReadDir(m.Dir)); len(left) != 1 || left[0].Name() != lockFile {
			t.Errorf("%s: left %v", want, left)
		}
	}
}

func TestDownloadedWheelsInstallWithoutANetwork(t *testing.T) {
	m := newFakeMirror(t)
	must(0, m.download(t.Context()))

	m.Source = Source{Folder: m.Dir}
	m.Dir = t.TempDir()
	m.expectInstall(true)
	m.expectExtension("iceberg", []byte("wheel"))
}

func TestAStalledDownloadEnds(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()

	err := get(t.Context(), server.URL, 20*time.Millisecond, func(_ *url.URL, body io.Reader) error {
		_, err := io.ReadAll(body)
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "nothing has arrived") {
		t.Errorf("got %v", err)
	}
}

func TestFindNamesTheCommand(t *testing.T) {
	dir := t.TempDir() + "/a b"
	_, err := Find(dir)
	if !errors.Is(err, ErrNotInstalled) || !strings.Contains(err.Error(), "korvet duckdb install --dir '"+dir+"'") {
		t.Errorf("got %v", err)
	}

	if got := command("", firstLoginUID-1); runtime.GOOS == "linux" && got != "sudo korvet duckdb install" {
		t.Errorf("a service's command is %q", got)
	}
}

func TestThePinsAreThoseOfTheReadersTests(t *testing.T) {
	const folder = "../../../test/readers/python/"
	tested := string(must(os.ReadFile(folder+"cli.txt"))) + string(must(os.ReadFile(folder+"requirements.txt")))
	for _, wheels := range pins {
		for _, w := range wheels {
			requirement := strings.ReplaceAll(w.module(), "_", "-") + "==" + Version + "\n"
			if !strings.Contains(tested, requirement) || !strings.Contains(w.file, "-"+Version+"-") {
				t.Errorf("%s is not the tested version", w.file)
			}
		}
	}
}

func FuzzFindLink(f *testing.F) {
	f.Add(`<a data-x href='../../a.whl#sha256=1'>a.whl</a>`)
	f.Fuzz(func(t *testing.T, page string) {
		link, err := findLink(&url.URL{Scheme: "https", Host: "index"}, strings.NewReader(page), "a.whl")
		if err == nil && (!link.IsAbs() || path.Base(link.Path) != "a.whl") {
			t.Errorf("found %s", link)
		}
	})
}
