package tablefiles

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

const lake = "gs://lake"

// fakeBucket keeps the objects of lake in a directory.
type fakeBucket struct {
	objstore.Store
	root     string
	failure  error // of each stream
	maxBytes int64 // after which a stream breaks
}

func (b *fakeBucket) at(location string) string { return strings.Replace(location, lake, b.root, 1) }

func (b *fakeBucket) Put(ctx context.Context, location string, body io.Reader) error {
	return b.Store.Put(ctx, b.at(location), body)
}

func (b *fakeBucket) Read(ctx context.Context, location string) ([]byte, error) {
	return b.Store.Read(ctx, b.at(location))
}

func (b *fakeBucket) Size(ctx context.Context, location string) (int64, error) {
	return b.Store.Size(ctx, b.at(location))
}

func (b *fakeBucket) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	return b.Store.ReadRange(ctx, b.at(location), p, off)
}

func (b *fakeBucket) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	data := make([]byte, min(length, b.maxBytes))
	if err := errors.Join(b.failure, b.ReadRange(ctx, location, data, off)); err != nil {
		return nil, err
	}
	return io.NopCloser(io.MultiReader(bytes.NewReader(data), iotest.ErrReader(io.ErrUnexpectedEOF))), nil
}

// bucketFixture has its table in a bucket, with one large data file.
type bucketFixture struct {
	*fixture
	bucket   *fakeBucket
	requests *storetest.Counting
	content  []byte
}

const dataFile = "data/b.parquet"

func newBucketFixture(t *testing.T) bucketFixture {
	f := bucketFixture{fixture: newFixture(t), content: bytes.Repeat([]byte("0123456"), chunkBytes/2)}
	f.bucket = &fakeBucket{Store: f.tier.Store, root: f.tier.Path, maxBytes: 1 << 30}
	f.requests = storetest.NewCounting(f.bucket)
	f.tier.Store = f.requests
	f.tier.Path = lake
	f.table.Location = lake + "/korvet/orders-1"

	f.load()
	f.write(dataFile, f.content)
	f.expectOf(f.request(http.MethodHead, dataFile), http.StatusOK, "")
	f.requests.Take()
	return f
}

func (f bucketFixture) expectRange(ranges string, status int, want []byte, requests int) {
	f.t.Helper()
	r := f.request(http.MethodGet, dataFile)
	r.Header.Set("Range", ranges)
	if got := f.expectOf(r, status, ""); !bytes.Equal(got, want) {
		f.t.Errorf("%q: got %d bytes, want %d others", ranges, len(got), len(want))
	}
	f.expectRequests(requests)
}

func (f bucketFixture) expectRequests(want int) {
	f.t.Helper()
	if got := f.requests.Take(); len(got) != want {
		f.t.Errorf("the store got %v, want %d requests", got, want)
	}
}

func TestARangeCostsOneRequestToTheBucket(t *testing.T) {
	f := newBucketFixture(t)
	f.expectRange("", http.StatusOK, f.content, 1)
	f.expectRange("bytes=-8", http.StatusPartialContent, f.content[len(f.content)-8:], 1)
	f.expectRange("bytes=5-2000000", http.StatusPartialContent, f.content[5:2000001], 1)
	f.expectRange("bytes=0-1,5-6", http.StatusOK, f.content, 1)
	f.expectRange("bytes=9000000-", http.StatusRequestedRangeNotSatisfiable, nil, 0)
}

func TestABrokenStreamGoesOnWhileItMakesProgress(t *testing.T) {
	f := newBucketFixture(t)
	f.bucket.maxBytes = 100
	f.expectRange("bytes=5-254", http.StatusPartialContent, f.content[5:255], 3)

	f.bucket.maxBytes = 0
	f.expectRange("bytes=5-254", http.StatusPartialContent, nil, 1)

	f.bucket.failure = errors.New("connection refused")
	f.expect(dataFile, http.StatusServiceUnavailable, "connection refused")
}

func TestDeletedObjectsAreNeitherServedNorKept(t *testing.T) {
	f := newBucketFixture(t)
	names := append(f.writeSnapshot("s", 1, 1), dataFile)
	for _, name := range names {
		f.expect(name, http.StatusOK, "")
	}

	must(0, f.bucket.Clear(t.Context(), f.bucket.at(f.table.Location)+"/"))
	for _, name := range names {
		f.expect(name, http.StatusNotFound, "NoSuchKey")
		f.expectOf(f.request(http.MethodHead, name), http.StatusNotFound, "")
	}

	f.requests.Take()
	f.now = f.now.Add(sweepInterval)
	f.server.translations.cache.sweep()
	f.expectCached(0)
	f.expectRequests(0)
}

func TestASnapshotInABucketIsMeasuredOnce(t *testing.T) {
	f := newBucketFixture(t)
	names := f.writeSnapshot("s", 3, 10)
	list := names[len(names)-1]
	f.requests.Take()
	first := f.expect(list, http.StatusOK, "")
	f.expectRequests(2 * len(names))

	f.now = f.now.Add(sweepInterval)
	f.server.translations.cache.sweep()
	f.expect(list, http.StatusOK, string(first))
	f.expectRequests(2)
}

func TestNamesOutsideTheTableDoNotReachTheBucket(t *testing.T) {
	f := newBucketFixture(t)
	for _, name := range []string{
		"", "data/", "../" + keyFile, "data/../../_l0/1", "data/%252e%252e/a", "data/a%5C..%5C..%5Cb", "notes.txt",
	} {
		f.expect(name, http.StatusNotFound, "NoSuchKey")
	}
	f.expectRequests(0)
}

func TestTheKeyInABucketIsNotEnoughToSign(t *testing.T) {
	f := newBucketFixture(t)
	f.secret = "" // Redis has lost it, and gets it back from the running broker.
	f.now = f.now.Add(2 * shareInterval)
	f.expect("data/a", http.StatusOK, "0123456789")
	f.restart(1 << 20)
	f.expect("data/a", http.StatusOK, "0123456789")

	stored := must(f.bucket.Read(t.Context(), lake+"/korvet/"+keyFile))
	f.keys.SecretAccessKey = secretKey(stored, f.keys.AccessKeyID, Login{})
	f.expect("data/a", http.StatusForbidden, "wrong")
}
