package objstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"
)

// blobStore serves gs:// and abfs:// locations through the Go Cloud Development Kit. It covers one bucket, which Azure
// calls a container.
type blobStore struct {
	bucket  *blob.Bucket
	root    string // scheme://authority/
	aliases []string
	timeout time.Duration // for small requests
}

// openers has an entry for each scheme that this binary supports.
var openers = map[string]func(ctx context.Context, authority string) (*blob.Bucket, error){}

// schemeAliases lists the other schemes that name the same objects.
var schemeAliases = map[string][]string{"abfs": {"abfss"}, "abfss": {"abfs"}}

// openBlobs opens the bucket scheme://authority.
func openBlobs(ctx context.Context, scheme, authority string, timeout time.Duration) (Store, error) {
	open, ok := openers[scheme]
	if !ok {
		return nil, fmt.Errorf("open store: %s:// is not in this binary, which was built with -tags noclouds", scheme)
	}
	bucket, err := open(ctx, authority)
	if err != nil {
		return nil, fmt.Errorf("open store %s://%s: %w", scheme, authority, err)
	}
	return onBucket(bucket, scheme, authority, timeout), nil
}

func onBucket(bucket *blob.Bucket, scheme, authority string, timeout time.Duration) *blobStore {
	retryAllRequests(bucket)
	b := &blobStore{bucket: bucket, root: scheme + "://" + authority + "/", timeout: cmp.Or(timeout, DefaultTimeout)}
	for _, other := range schemeAliases[scheme] {
		b.aliases = append(b.aliases, other+"://"+authority+"/")
	}
	return b
}

// key returns a location's name in the bucket. Keys are not percent-encoded.
func (b *blobStore) key(location string) (string, error) {
	for _, root := range append([]string{b.root}, b.aliases...) {
		if key, ok := strings.CutPrefix(location, root); ok {
			return key, nil
		}
	}
	return "", fmt.Errorf("%q is not below %s", location, b.root)
}

type keyFunc func(ctx context.Context, key string) error

// do runs a small request on one object, with the timeout.
func (b *blobStore) do(ctx context.Context, verb, location string, request keyFunc) error {
	key, err := b.key(location)
	err = cmp.Or(err, ctx.Err())
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, b.timeout)
		err = request(limited, key)
		cancel()
	}
	return wrapBlob(verb, location, err)
}

func (b *blobStore) Put(ctx context.Context, location string, body io.Reader) error {
	key, err := b.key(location)
	if err == nil {
		err = b.write(ctx, key, body, false)
	}
	return wrapBlob("write", location, err)
}

func (b *blobStore) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return b.do(ctx, "write", location, func(ctx context.Context, key string) error {
		return b.write(ctx, key, strings.NewReader(string(body)), true)
	})
}

// write uploads an object. The library discards the upload if its context ends before Close.
func (b *blobStore) write(ctx context.Context, key string, body io.Reader, ifAbsent bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w, err := b.bucket.NewWriter(ctx, key, &blob.WriterOptions{
		ContentType: "application/octet-stream", DisableContentTypeDetection: true, IfNotExist: ifAbsent,
	})
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, &contextReader{ctx, body}); err != nil {
		cancel()
		_ = w.Close()
		return err
	}
	if err := ctx.Err(); err != nil { // canceled after the last read
		_ = w.Close()
		return err
	}
	return w.Close()
}

func (b *blobStore) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	if len(p) == 0 {
		return nil
	}
	return b.do(ctx, "read", location, func(ctx context.Context, key string) error {
		err := b.fill(ctx, key, p, off)
		if err == nil || gcerrors.Code(err) == gcerrors.NotFound || ctx.Err() != nil {
			return err
		}
		// Each service has its own error for a range beyond the end, so compare the size.
		attributes, attributesErr := b.bucket.Attributes(ctx, key)
		if attributesErr == nil && attributes.Size < off+int64(len(p)) {
			return fmt.Errorf("%w: it has %d bytes", ErrShort, attributes.Size)
		}
		return err
	})
}

func (b *blobStore) fill(ctx context.Context, key string, p []byte, off int64) error {
	r, err := b.bucket.NewRangeReader(ctx, key, off, int64(len(p)), nil)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	_, err = io.ReadFull(r, p)
	return err
}

func (b *blobStore) Read(ctx context.Context, location string) (data []byte, err error) {
	err = b.do(ctx, "read", location, func(ctx context.Context, key string) error {
		r, err := b.bucket.NewReader(ctx, key, nil)
		if err != nil {
			return err
		}
		defer func() { _ = r.Close() }()
		data, err = readSmall(r)
		if err == nil && int64(len(data)) != r.Size() {
			err = io.ErrUnexpectedEOF
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

func (b *blobStore) Size(ctx context.Context, location string) (size int64, err error) {
	err = b.do(ctx, "read size of", location, func(ctx context.Context, key string) error {
		attributes, err := b.bucket.Attributes(ctx, key)
		if err == nil {
			size = attributes.Size
		}
		return err
	})
	return size, err
}

func (b *blobStore) List(ctx context.Context, folder string, each func(Object) error) error {
	return b.list(ctx, folder, "", func(o *blob.ListObject) error {
		if isDirectory(o) {
			return nil
		}
		return each(Object{Location: b.root + o.Key, Size: o.Size, Modified: o.ModTime, class: accessTier(o)})
	})
}

func (b *blobStore) Folders(ctx context.Context, folder string) (names []string, err error) {
	err = b.list(ctx, folder, "/", func(o *blob.ListObject) error {
		if o.IsDir {
			folder := strings.TrimSuffix(o.Key, "/")
			names = append(names, folder[strings.LastIndexByte(folder, '/')+1:])
		}
		return nil
	})
	return names, err
}

func (b *blobStore) list(ctx context.Context, folder, delimiter string, each func(*blob.ListObject) error) error {
	prefix, err := b.key(folder)
	if err != nil {
		return wrapBlob("list", folder, err)
	}
	objects := b.bucket.List(&blob.ListOptions{Prefix: prefix, Delimiter: delimiter})
	for {
		o, err := objects.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && blobCode(err) == gcerrors.NotFound && !strings.Contains(err.Error(), "no such host") {
			err = fmt.Errorf("%w: %s", ErrNoBucket, err.Error()) // a missing folder would list as empty
		}
		if err != nil {
			return wrapBlob("list", folder, err)
		}
		if err := each(o); err != nil {
			return err
		}
	}
}

// errStop ends a listing.
var errStop = errors.New("stop listing")

func (b *blobStore) check(ctx context.Context, folder string) error {
	err := b.list(ctx, folder, "/", func(*blob.ListObject) error { return errStop })
	if errors.Is(err, errStop) {
		return nil
	}
	return err
}

// missingBucketMessages identify a missing bucket or host. The library reports those as NotFound, like a missing
// object, which would make a table appear not to exist.
var missingBucketMessages = []string{
	"ContainerNotFound", "ContainerBeingDeleted", "bucket does not exist", "bucket doesn't exist", "no such host",
}

func isNoBucket(err error) bool {
	return slices.ContainsFunc(missingBucketMessages, func(m string) bool { return strings.Contains(err.Error(), m) })
}

// blobCode classifies an error. The library reports Google's 403 as NotFound and its 429 as ResourceExhausted, which
// here means a full store, and most of Azure's 403s as Unknown.
func blobCode(err error) gcerrors.ErrorCode {
	switch cloudStatus(err) {
	case http.StatusUnauthorized, http.StatusForbidden:
		return gcerrors.PermissionDenied
	case http.StatusTooManyRequests:
		return gcerrors.Unknown
	}
	return gcerrors.Code(err)
}

// wrapBlob adds the location and the error kind to an error.
func wrapBlob(verb, location string, err error) error {
	if err == nil {
		return nil
	}
	if isBlobArchived(err) {
		return fmt.Errorf("%s %s: %w: %w", verb, location, ErrArchived, err)
	}

	kinds := map[gcerrors.ErrorCode]error{
		gcerrors.NotFound: ErrNotFound, gcerrors.FailedPrecondition: ErrExists, gcerrors.AlreadyExists: ErrExists,
		gcerrors.PermissionDenied: ErrDenied, gcerrors.ResourceExhausted: ErrFull,
	}
	code := blobCode(err)
	if code == gcerrors.NotFound && isNoBucket(err) {
		return fmt.Errorf("%s %s: the bucket cannot be reached: %w", verb, location, err)
	}
	if kind := kinds[code]; kind != nil && !errors.Is(err, kind) {
		err = fmt.Errorf("%w: %w", kind, err)
	}
	return fmt.Errorf("%s %s: %w", verb, location, err)
}
