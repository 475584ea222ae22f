package rewritepaths

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

const (
	from = "file:///tier/orders-1"
	to   = "s3://lake/a/longer/prefix/orders-1"
)

var mapping = Mapping{From: from, To: to}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func fixedSize(string) (int64, error) { return 777, nil }

func TestPathKnowsEverySpellingAndRefusesOtherFolders(t *testing.T) {
	for location, want := range map[string]string{
		from:                                  to,
		from + "/data/a":                      to + "/data/a",
		"file:/tier/orders-1/partition%3D0/a": to + "/partition=0/a",
		from + "2/data/a":                     "",
		from + "/../other/a":                  "",
		from + "/%2e%2e/other/a":              "",
		from + "/%252e/a":                     "",
		"s3://elsewhere/a":                    "",
	} {
		got, err := mapping.Path(location)
		refused := errors.Is(err, ErrOutside) && strings.Contains(err.Error(), location)
		if got != want || refused != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", location, got, err, want)
		}
	}
}

// metadataAt has its paths in a folder, and users' values that look like paths.
func metadataAt(folder string) string {
	return strings.NewReplacer("PATH", folder, "USER", from).Replace(`{"location":"PATH",` +
		`"metadata-log":[{"metadata-file":"PATH/v1"}],"properties":{"comment":"USER/a"},` +
		`"snapshots":[{"manifest-list":"PATH/l","snapshot-id":9223372036854775807,"summary":{"note":"USER/l"}}],` +
		`"statistics":[{"statistics-path":"PATH/s"}]}`)
}

func TestMetadataChangesOnlyPaths(t *testing.T) {
	got := must(mapping.Metadata([]byte(metadataAt(from))))
	if string(got) != metadataAt(to) {
		t.Errorf("got %s\nwant %s", got, metadataAt(to))
	}
}

func fileWithBounds(content iceberg.ManifestEntryContent, column int, lower, upper string) *iceberg.DataFileBuilder {
	b := must(iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, content, from+"/file", iceberg.ParquetFile,
		nil, nil, nil, 3, 100))
	b.LowerBoundValues(map[int][]byte{column: []byte(lower)}).UpperBoundValues(map[int][]byte{column: []byte(upper)})
	return b.SplitOffsets([]int64{4})
}

func manifestOf(file iceberg.DataFile) ([]byte, iceberg.ManifestFile) {
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "url", Type: iceberg.PrimitiveTypes.String})
	var body bytes.Buffer
	w := must(iceberg.NewManifestWriter(2, &body, *iceberg.UnpartitionedSpec, schema, 5,
		iceberg.WithManifestWriterContent(iceberg.ManifestContent(file.ContentType()))))
	must(0, w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, nil, new(int64(1)), nil, file)))
	must(0, w.Close())
	return body.Bytes(), must(w.ToManifestFile(from+"/m.avro", int64(body.Len())))
}

func translateEntry(file *iceberg.DataFileBuilder) iceberg.DataFile {
	data, listed := manifestOf(file.Build())
	translated := must(mapping.Manifest(data, fixedSize))
	return must(iceberg.ReadManifest(listed, bytes.NewReader(translated), false))[0].DataFile()
}

func TestDataFileKeepsBoundsThatLookLikePaths(t *testing.T) {
	got := translateEntry(fileWithBounds(iceberg.EntryContentData, 1, from+"/a", from+"/a"))

	if got.FilePath() != to+"/file" || got.FileSizeBytes() != 100 || len(got.SplitOffsets()) != 1 {
		t.Errorf("got %s with %d bytes, split at %v", got.FilePath(), got.FileSizeBytes(), got.SplitOffsets())
	}
	if bound := string(got.LowerBoundValues()[1]); bound != from+"/a" {
		t.Errorf("the user's bound became %s", bound)
	}
}

func TestDeleteFileStillNamesItsDataFile(t *testing.T) {
	for engine, id := range map[string]int{"Java": datafile.DeletePathID, "DuckDB": 2147483646} {
		got := translateEntry(fileWithBounds(iceberg.EntryContentPosDeletes, id, from+"/a", from+"/a"))

		lower, upper := string(got.LowerBoundValues()[id]), string(got.UpperBoundValues()[id])
		if lower != to+"/a" || upper != to+"/a" {
			t.Errorf("%s: got the bounds %q and %q", engine, lower, upper)
		}
		if got.FileSizeBytes() != 777 || len(got.SplitOffsets()) != 0 {
			t.Errorf("%s: got %d bytes, split at %v", engine, got.FileSizeBytes(), got.SplitOffsets())
		}
	}

	entry := record{"referenced_data_file": from + "/a"} // the Go library omits this field in version 2
	must(0, mapping.replaceReferences(entry))
	if entry["referenced_data_file"] != to+"/a" {
		t.Errorf("got %v", entry)
	}
}

func TestTruncatedPathBoundsAreDropped(t *testing.T) {
	got := translateEntry(fileWithBounds(iceberg.EntryContentPosDeletes, datafile.DeletePathID, "file:///t", "file:///u"))

	if len(got.LowerBoundValues())+len(got.UpperBoundValues()) > 0 {
		t.Errorf("got the bounds %v and %v", got.LowerBoundValues(), got.UpperBoundValues())
	}
}

// samples returns a file of each kind that is translated.
func samples() map[Kind][]byte {
	manifest, listed := manifestOf(fileWithBounds(iceberg.EntryContentData, 1, "a", "b").Build())
	var list bytes.Buffer
	must(0, iceberg.WriteManifestList(2, &list, 5, nil, new(int64(1)), 0, []iceberg.ManifestFile{listed}))

	positions := datafile.NewPositions(30_000)
	for p := range int64(10_000) {
		must(0, positions.Add(3*p))
	}
	var deletes bytes.Buffer
	must(datafile.WriteDeletes(&deletes, from+"/a", positions, datafile.Options{}))

	return map[Kind][]byte{
		KindMetadata: []byte(metadataAt(from)), KindManifestList: list.Bytes(),
		KindManifest: manifest, KindPositionDeletes: deletes.Bytes(),
	}
}

func (m Mapping) translateAs(kind Kind, data []byte) ([]byte, error) {
	switch kind {
	case KindMetadata:
		return m.Metadata(data)
	case KindManifestList:
		return m.ManifestList(data, fixedSize)
	case KindManifest:
		return m.Manifest(data, fixedSize)
	}
	var out bytes.Buffer
	err := m.PositionDeletes(&out, bytes.NewReader(data), int64(len(data)))
	return out.Bytes(), err
}

func TestManifestListRecordsTheNewLength(t *testing.T) {
	list := must(mapping.translateAs(KindManifestList, samples()[KindManifestList]))

	got := must(iceberg.ReadManifestList(bytes.NewReader(list)))[0]
	if got.FilePath() != to+"/m.avro" || got.Length() != 777 || got.SequenceNum() != 1 {
		t.Errorf("got %s with %d bytes at sequence %d", got.FilePath(), got.Length(), got.SequenceNum())
	}
}

func TestPositionDeletesKeepEveryRow(t *testing.T) {
	data := must(mapping.translateAs(KindPositionDeletes, samples()[KindPositionDeletes]))

	got := datafile.NewPositions(30_000)
	must(0, datafile.ReadDeletes(t.Context(), source{bytes.NewReader(data)}, int64(len(data)),
		func(file string) *datafile.Positions { return map[string]*datafile.Positions{to + "/a": got}[file] }))
	if got.Count() != 10_000 || !got.Has(29_997) {
		t.Errorf("got %d positions", got.Count())
	}
}

func TestEachKindIsRecognisedRepeatableAndConfined(t *testing.T) {
	for kind, data := range samples() {
		name := map[Kind]string{KindMetadata: "v1.metadata.json"}[kind]
		if got := must(KindOf(name, bytes.NewReader(data), int64(len(data)))); got != kind {
			t.Errorf("kind %d was taken for %d", kind, got)
		}

		first := must(mapping.translateAs(kind, data))
		for range 10 {
			if !bytes.Equal(first, must(mapping.translateAs(kind, data))) {
				t.Fatalf("two translations of kind %d differ", kind)
			}
		}

		_, err := Mapping{From: "file:///tier/other", To: to}.translateAs(kind, data)
		if !errors.Is(err, ErrOutside) {
			t.Errorf("kind %d of another table: %v", kind, err)
		}
	}
}

func FuzzTranslate(f *testing.F) {
	for kind, data := range samples() {
		f.Add(int(kind), data)
	}
	f.Fuzz(func(t *testing.T, kind int, data []byte) {
		_, _ = KindOf("", io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), int64(len(data)))
		translated, err := mapping.translateAs(Kind(kind), data)
		if err != nil {
			return
		}

		if _, err := (Mapping{From: to, To: from}).translateAs(Kind(kind), translated); err != nil {
			t.Fatalf("a translation cannot be translated back: %v", err)
		}
	})
}
