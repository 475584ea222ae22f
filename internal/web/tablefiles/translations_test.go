package tablefiles

import (
	"bytes"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
)

func (f *fixture) expectCached(files int) {
	f.t.Helper()
	if got := len(f.server.translations.cache.translations.Values()); got != files {
		f.t.Errorf("%d translations are cached, want %d", got, files)
	}
}

func TestParentsRecordTheLengthsThatAreServed(t *testing.T) {
	t.Run("directory", func(t *testing.T) { checkLengths(t, newFixture(t)) })
	t.Run("bucket", func(t *testing.T) { checkLengths(t, newBucketFixture(t).fixture) })
}

func checkLengths(t *testing.T, f *fixture) {
	names := f.writeSnapshot("new", 2, maxHelpers)
	f.writeSnapshot("old", 2, 3)
	list := f.expect(names[len(names)-1], http.StatusOK, "")
	f.expectCached(len(names)) // The other snapshot was not translated.

	served := 1
	read := func(location string, length int64) *bytes.Reader {
		served++
		body := f.expect(strings.TrimPrefix(location, "s3://iceberg/files/orders-1/"), http.StatusOK, "")
		if int64(len(body)) != length {
			t.Errorf("%s has %d bytes, and is listed with %d", location, len(body), length)
		}
		return bytes.NewReader(body)
	}
	for _, manifest := range must(iceberg.ReadManifestList(bytes.NewReader(list))) {
		for _, entry := range must(iceberg.ReadManifest(manifest, read(manifest.FilePath(), manifest.Length()), false)) {
			read(entry.DataFile().FilePath(), entry.DataFile().FileSizeBytes())
		}
	}
	if served != len(names) {
		t.Errorf("the list leads to %d of %d files", served, len(names))
	}
}

func TestTranslationsAreTheSameAfterARestartWithLittleMemory(t *testing.T) {
	f := newFixture(t)
	before := map[string]string{}
	for _, name := range f.writeSnapshot("s", 3, 3) {
		before[name] = string(f.expect(name, http.StatusOK, ""))
	}

	f.restart(1024)
	var readers sync.WaitGroup
	for name, want := range before {
		readers.Go(func() { f.expect(name, http.StatusOK, want) })
	}
	readers.Wait()
	f.expectCached(1)
}

func TestErasedAndUnusedFilesLeaveTheCache(t *testing.T) {
	f := newFixture(t)
	names := f.writeSnapshot("s", 1, 1)
	manifest, list := names[1], names[2]
	f.expect(list, http.StatusOK, "")

	must(0, os.Remove(f.path(manifest)))
	f.expect(manifest, http.StatusNotFound, "NoSuchKey")
	f.server.translations.cache.sweep()
	f.expectCached(2)

	f.now = f.now.Add(maxIdle + time.Second)
	f.server.translations.cache.sweep()
	f.expectCached(0)
}

func TestAFileThatCannotBeTranslatedIsNamed(t *testing.T) {
	f := newFixture(t)
	f.writeManifest("metadata/outside.avro", "file:///elsewhere/d.parquet")
	f.writeManifest("metadata/target.avro", f.writeDeletes("data/d.parquet", "file:///elsewhere/a.parquet"))
	f.writeManifest("metadata/plain.avro", f.table.Location+"/data/a")
	f.writeManifest("metadata/cycle.avro", f.table.Location+"/metadata/cycle.avro")

	f.expect("metadata/outside.avro", http.StatusConflict, "/elsewhere/d.parquet")
	f.expect("metadata/target.avro", http.StatusConflict, "/elsewhere/a.parquet")
	f.expect("metadata/plain.avro", http.StatusInternalServerError, "data/a is not the kind")
	f.expect("metadata/cycle.avro", http.StatusInternalServerError, "cycle.avro is not the kind")
}

// BenchmarkFirstQuery translates a snapshot with 100 manifests and 2,000 delete files of 1,000 rows.
func BenchmarkFirstQuery(b *testing.B) {
	f := newFixture(b)
	names := f.writeSnapshot("s", 100, 20)
	for b.Loop() {
		f.restart(64 << 20)
		f.expect(names[len(names)-1], http.StatusOK, "")
	}
}
