package objstore

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// This file implements Store.OpenRange for each kind of store.

type stream struct {
	io.Reader
	close func() error
}

func (s stream) Close() error { return s.close() }

func (f files) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	var kept *os.File
	err := f.withFile(ctx, location, func(o *os.File) (err error) {
		kept, err = os.Open(o.Name()) // withFile closes its own descriptor.
		return err
	})
	if err != nil {
		return nil, err
	}
	return stream{io.NewSectionReader(kept, off, length), kept.Close}, nil
}

func (b *bucket) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	out, err := b.get(ctx, location, aws.String(fmt.Sprintf("bytes=%d-%d", off, off+length-1)))
	if err != nil {
		return nil, wrapS3("read", location, err)
	}

	first, _, err := contentRange(out)
	if err == nil && first < off { // The server ignores Range.
		_, err = io.CopyN(io.Discard, out.Body, off-first)
	}
	if err != nil {
		_ = out.Body.Close()
		return nil, wrapS3("read", location, err)
	}
	return stream{io.LimitReader(out.Body, length), out.Body.Close}, nil
}

func (b *blobStore) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	key, err := b.key(location)
	if err != nil {
		return nil, wrapBlob("read", location, err)
	}

	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	r, err := b.bucket.NewRangeReader(ctx, key, off, length, nil)
	if err != nil {
		cancel()
		return nil, wrapBlob("read", location, err)
	}
	return stream{r, func() error {
		defer cancel()
		return r.Close()
	}}, nil
}
