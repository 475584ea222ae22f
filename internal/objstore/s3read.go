package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// readRange fills p, starting at byte off. After a truncated response it requests the rest, within the limit of
// attempts.
func (b *bucket) readRange(ctx context.Context, location string, p []byte, off int64) error {
	var err error
	for range b.attempts {
		var n int
		var short bool
		n, short, err = b.readRangeOnce(ctx, location, p, off)
		if n == len(p) {
			return nil
		}
		p, off = p[n:], off+int64(n)
		if short || err == nil || !isTruncated(ctx, err) {
			break
		}
	}
	return err
}

// truncatedError is a failure in the middle of a response's body, which the SDK does not retry.
type truncatedError struct{ error }

func (c truncatedError) Unwrap() error { return c.error }

// isTruncated reports whether a response was truncated although the caller still waits.
func isTruncated(ctx context.Context, err error) bool {
	var c truncatedError
	return errors.As(err, &c) && ctx.Err() == nil
}

// readRangeOnce sends one request and returns how many bytes arrived. short means that the object ends before the range
// does.
func (b *bucket) readRangeOnce(
	ctx context.Context, location string, p []byte, off int64,
) (n int, short bool, err error) {
	out, err := b.get(ctx, location, aws.String(fmt.Sprintf("bytes=%d-%d", off, off+int64(len(p))-1)))
	if err != nil {
		return 0, false, err
	}
	defer func() { _ = out.Body.Close() }()
	first, size, err := contentRange(out)
	if err != nil {
		return 0, false, err
	}
	if skip := off - first; skip > 0 { // the server ignores Range
		if _, err := io.CopyN(io.Discard, out.Body, skip); err != nil {
			return 0, false, truncatedError{err}
		}
	}
	if available := size - off; size >= 0 && available < int64(len(p)) {
		return 0, true, fmt.Errorf("%w: requested %d bytes at offset %d of %d", ErrShort, len(p), off, size)
	}
	n, err = io.ReadFull(out.Body, p)
	if err != nil {
		err = truncatedError{fmt.Errorf("response truncated after %d of %d bytes: %w", n, len(p), err)}
	}
	return n, false, err
}

// contentRange returns the offset at which a response's body begins, and the object's size or -1 if that is unknown.
func contentRange(out *s3.GetObjectOutput) (first, size int64, err error) {
	if out.ContentRange == nil {
		if out.ContentLength == nil {
			return 0, -1, nil
		}
		return 0, *out.ContentLength, nil
	}
	// The header has the form "bytes 5-9/100" or "bytes 5-9/*".
	span, total, ok := strings.Cut(strings.TrimPrefix(*out.ContentRange, "bytes "), "/")
	from, _, dash := strings.Cut(span, "-")
	first, err = strconv.ParseInt(from, 10, 64)
	if !ok || !dash || err != nil || first < 0 {
		return 0, 0, fmt.Errorf("malformed Content-Range %q", *out.ContentRange)
	}
	size, err = strconv.ParseInt(total, 10, 64)
	if err != nil {
		size = -1
	}
	return first, size, nil
}

// readAll reads a small object, and starts over after a truncated response.
func (b *bucket) readAll(ctx context.Context, location string) (data []byte, err error) {
	for range b.attempts {
		data, err = b.readAllOnce(ctx, location)
		if err == nil || !isTruncated(ctx, err) {
			return data, err
		}
	}
	return nil, err
}

func (b *bucket) readAllOnce(ctx context.Context, location string) ([]byte, error) {
	out, err := b.get(ctx, location, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = out.Body.Close() }()
	data, err := readSmall(out.Body)
	switch {
	case errors.Is(err, errTooLarge):
		return nil, err
	case err != nil:
		return nil, truncatedError{fmt.Errorf("response truncated after %d bytes: %w", len(data), err)}
	case out.ContentLength != nil && *out.ContentLength != int64(len(data)):
		return nil, truncatedError{fmt.Errorf("response truncated after %d of %d bytes", len(data), *out.ContentLength)}
	}
	return data, nil
}

func (b *bucket) get(ctx context.Context, location string, byteRange *string) (*s3.GetObjectOutput, error) {
	name, key, err := splitLocation(location)
	if err != nil {
		return nil, err
	}
	return b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: name, Key: key, Range: byteRange})
}

func (b *bucket) head(ctx context.Context, location string) (*s3.HeadObjectOutput, error) {
	name, key, err := splitLocation(location)
	if err != nil {
		return nil, err
	}
	return b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: name, Key: key})
}
