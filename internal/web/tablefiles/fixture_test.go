package tablefiles

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"
	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fixture is a server with one table, and credentials for it. It is also the registry of that table.
type fixture struct {
	t      testing.TB
	server *Server
	tier   *remote.Tier
	table  metadata.Table
	keys   aws.Credentials
	now    time.Time
	stamp  string
	secret string // as Redis has it
}

func (f *fixture) Tables() []metadata.Table { return []metadata.Table{f.table} }

func (f *fixture) TableOf(id uuid.UUID) (metadata.Table, bool) { return f.table, id == f.table.TopicID }

func (f *fixture) FindTable(_ context.Context, id uuid.UUID) (metadata.Table, bool, error) {
	table, found := f.TableOf(id)
	return table, found, nil
}

func newFixture(t testing.TB) *fixture {
	root := "file://" + t.TempDir() + "/a tier"
	f := &fixture{t: t, now: time.Unix(1_800_000_000, 0)}
	f.table = metadata.Table{Topic: "orders", TopicID: uuid.New(), Location: root + "/korvet/orders-1"}
	f.tier = must(remote.Open(t.Context(), remote.Settings{Path: root, Namespace: "korvet"}, f, chain.NoHint{},
		slog.New(slog.DiscardHandler)))

	f.write("data/a", []byte("0123456789"))
	f.restart(64 << 20)
	f.load()
	return f
}

// restart replaces the server with one that remembers nothing.
func (f *fixture) restart(memoryBytes int64) {
	f.server = New(Settings{
		Tier:       func() *remote.Tier { return f.tier },
		Revalidate: func(context.Context) {},
		Access:     func(context.Context) (acl.Access, error) { return acl.Access{}, nil },
		Login: func(c security.Caller) (Login, error) {
			return Login{Stamp: f.stamp, Lifetime: time.Hour, Principal: security.User(c.Principal.Name())}, nil
		},
		Admit:   func(*http.Request) error { return nil },
		Observe: func(string, string, time.Duration) {},
		Now:     func() time.Time { return f.now },
		ShareSecret: func(_ context.Context, proposed string) (string, error) {
			f.secret = cmp.Or(f.secret, proposed)
			return f.secret, nil
		},
		MemoryBytes: memoryBytes, Log: slog.New(slog.DiscardHandler),
	})
}

// load gets new credentials.
func (f *fixture) load() {
	properties := must(f.server.Vend(httptest.NewRequest(http.MethodGet, "/", nil), f.table))
	f.keys = aws.Credentials{
		AccessKeyID: properties["s3.access-key-id"], SecretAccessKey: properties["s3.secret-access-key"],
	}
}

func (f *fixture) path(name string) string {
	return filepath.Join(strings.TrimPrefix(f.table.Location, "file://"), name)
}

func (f *fixture) write(name string, content []byte) (location string) {
	if !InDirectory(f.table.Location) {
		location = f.table.Location + "/" + name
		must(0, f.tier.Store.Put(f.t.Context(), location, bytes.NewReader(content)))
		return location
	}

	must(0, os.MkdirAll(filepath.Dir(f.path(name)), 0o700))
	must(0, os.WriteFile(f.path(name), content, 0o600))
	return f.table.Location + "/" + name
}

// request returns a signed request for a name in the table's folder.
func (f *fixture) request(method, name string) *http.Request {
	r := httptest.NewRequest(method, "http://broker:8080/iceberg/files/orders-1/"+name, nil)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	r.URL.RawPath = httpbinding.EscapePath(r.URL.Path, false)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	must(0, signer.SignHTTP(f.t.Context(), f.keys, r, "UNSIGNED-PAYLOAD", "s3", region, f.now))
	return r
}

func (f *fixture) send(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	f.server.ServeHTTP(w, r)
	return w
}

// expect reads a file, and returns the body of the response.
func (f *fixture) expect(name string, status int, text string) []byte {
	f.t.Helper()
	return f.expectOf(f.request(http.MethodGet, name), status, text)
}

func (f *fixture) expectOf(r *http.Request, status int, text string) []byte {
	f.t.Helper()
	w := f.send(r)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		f.t.Errorf("%s %s: got %d %.400q, want %d with %q", r.Method, r.URL.Path, w.Code, w.Body, status, text)
	}
	return w.Body.Bytes()
}

// writeDeletes writes a file that deletes every third row of a data file.
func (f *fixture) writeDeletes(name, target string) (location string) {
	positions := datafile.NewPositions(3000)
	for p := range int64(1000) {
		must(0, positions.Add(3*p))
	}
	var body bytes.Buffer
	must(datafile.WriteDeletes(&body, target, positions, datafile.Options{}))
	return f.write(name, body.Bytes())
}

func (f *fixture) writeManifest(name string, deletes ...string) iceberg.ManifestFile {
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
	var body bytes.Buffer
	w := must(iceberg.NewManifestWriter(2, &body, *iceberg.UnpartitionedSpec, schema, 1,
		iceberg.WithManifestWriterContent(iceberg.ManifestContentDeletes)))
	for _, location := range deletes {
		file := must(iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentPosDeletes, location,
			iceberg.ParquetFile, nil, nil, nil, 1000, 1))
		must(0, w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, nil, new(int64(1)), nil, file.Build())))
	}
	must(0, w.Close())
	return must(w.ToManifestFile(f.write(name, body.Bytes()), int64(body.Len()),
		iceberg.WithManifestFileContent(iceberg.ManifestContentDeletes)))
}

// writeSnapshot writes a manifest list, its manifests and their delete files. It returns their names, the list's last.
func (f *fixture) writeSnapshot(id string, manifests, filesEach int) (names []string) {
	var listed []iceberg.ManifestFile
	for m := range manifests {
		var deletes []string
		for d := range filesEach {
			name := fmt.Sprintf("data/partition=%d/%s-%d.parquet", d, id, m)
			deletes = append(deletes, f.writeDeletes(name, f.table.Location+"/data/a"))
			names = append(names, name)
		}
		name := fmt.Sprintf("metadata/%s-%d.avro", id, m)
		listed = append(listed, f.writeManifest(name, deletes...))
		names = append(names, name)
	}

	var list bytes.Buffer
	must(0, iceberg.WriteManifestList(2, &list, 1, nil, new(int64(1)), 0, listed))
	name := "metadata/snap-" + id + ".avro"
	f.write(name, list.Bytes())
	return append(names, name)
}
