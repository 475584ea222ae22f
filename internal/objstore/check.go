package objstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
)

// These errors and ErrDenied mean that a store cannot work with the current settings.
var (
	ErrNoBucket   = errors.New("there is no such bucket: create it, or correct korvet.storage.remote.path")
	ErrElsewhere  = errors.New("the bucket is in another region or at another endpoint than configured")
	ErrNoStore    = errors.New("the endpoint is not an object store, or it needs path-style access")
	ErrUnsuitable = errors.New("this location cannot hold a store")
	ErrDirectory  = errors.New("cannot store files in this directory: " +
		"choose one that this user can create or write to, on a file system with hard links")
)

// ErrReadOnly is a directory that already has files, and takes no more. Unlike ErrDirectory, it does not suggest a wrong
// setting, and the files can be read.
var ErrReadOnly = errors.New("the directory is read-only")

// checker is a store that can test its settings.
type checker interface {
	check(ctx context.Context, folder string) error
}

// Check tests with one request whether a folder of the store is usable. See Unusable for the errors that are permanent;
// any other may be a temporary outage.
func Check(ctx context.Context, s Store, folder string) error {
	if c, ok := s.(checker); ok {
		return c.check(ctx, folder)
	}
	return nil
}

// Unusable reports whether an error of Check persists until an operator acts.
func Unusable(err error) bool {
	for _, kind := range []error{ErrDenied, ErrNoBucket, ErrElsewhere, ErrNoStore, ErrUnsuitable, ErrDirectory} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// check creates a file, links it as PutIfAbsent does, and removes both names.
func (f files) check(_ context.Context, folder string) error {
	temp, err := os.CreateTemp(f.root, tempPrefix)
	if errors.Is(wrapKind(err), ErrDenied) && hasFiles(folder) {
		return fmt.Errorf("%w: create a file in %s: %w", ErrReadOnly, f.root, errors.Unwrap(err))
	}
	if err != nil {
		return directoryError(err)
	}
	defer func() { _ = os.Remove(temp.Name()) }()
	second := temp.Name() + "-link"
	if err := errors.Join(temp.Close(), os.Link(temp.Name(), second), os.Remove(second)); err != nil {
		return directoryError(err)
	}
	return nil
}

// hasFiles reports whether a folder can be read and is not empty.
func hasFiles(folder string) bool {
	dir, _ := path(folder)
	entries, _ := os.ReadDir(dir)
	return len(entries) > 0
}

// directoryError returns an ErrDirectory or ErrFull that names the directory instead of the temporary file.
func directoryError(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok && strings.HasPrefix(filepath.Base(p.Path), tempPrefix) {
		err = &fs.PathError{Op: "create a file in", Path: filepath.Dir(p.Path), Err: p.Err}
	}
	if full := wrapKind(err); errors.Is(full, ErrFull) { // the settings are right, and the files can be read
		return full
	}
	return fmt.Errorf("%w: %w", ErrDirectory, err)
}

// check gets a missing object. Unlike a response to HEAD, the response has a body with the error code.
func (b *bucket) check(ctx context.Context, folder string) error {
	name, key, err := splitLocation(strings.TrimRight(folder, "/") + "/check")
	if err != nil {
		return err
	}
	out, err := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: name, Key: key, Range: aws.String("bytes=0-0")})
	if err == nil {
		return out.Body.Close()
	}
	return classifyS3Check(folder, err)
}

// wrongEndpointCodes are S3's codes for a bucket in another region or at another endpoint.
var wrongEndpointCodes = map[string]bool{
	"PermanentRedirect": true, "TemporaryRedirect": true, "AuthorizationHeaderMalformed": true,
	"IllegalLocationConstraintException": true, "IncorrectEndpoint": true, "InvalidRegion": true,
}

// classifyS3Check returns nil if the error is that of a working store.
func classifyS3Check(folder string, err error) error {
	var code string
	status := httpStatus(err)
	if apiErr, ok := errors.AsType[smithy.APIError](err); ok {
		code = apiErr.ErrorCode()
	}
	wrapped := wrapS3("read", folder, err)
	switch {
	case code == "NoSuchKey", status == http.StatusRequestedRangeNotSatisfiable:
		return nil
	case code == "NoSuchBucket":
		return fmt.Errorf("%w: %w", ErrNoBucket, wrapped)
	case wrongEndpointCodes[code], status == http.StatusMovedPermanently, status == http.StatusTemporaryRedirect:
		return fmt.Errorf("%w: %w", ErrElsewhere, wrapped)
	case errors.Is(wrapped, ErrDenied):
		return wrapped
	case status >= 300 && status < 500 && status != http.StatusTooManyRequests && status != http.StatusRequestTimeout:
		return fmt.Errorf("%w: %w", ErrNoStore, wrapped)
	}
	return wrapped
}
