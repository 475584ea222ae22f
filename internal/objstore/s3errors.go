package objstore

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/smithy-go"
)

// wrapS3 adds the location and the error kind to an error.
func wrapS3(verb, location string, err error) error {
	if err == nil {
		return nil
	}
	var apiErr smithy.APIError
	var code string
	status := httpStatus(err)
	if errors.As(err, &apiErr) {
		code = apiErr.ErrorCode()
		text := fmt.Sprintf("the server returned %d %s: %s", status, code, apiErr.ErrorMessage())
		err = &stableError{text: strings.TrimSuffix(text, ": "+code), err: err}
	}
	switch {
	case code == "NoSuchBucket": // not ErrNotFound, which callers take as proof that an object is gone
	case status == http.StatusNotFound, code == "NoSuchKey":
		err = fmt.Errorf("%w: %w", ErrNotFound, err)
	case status == http.StatusPreconditionFailed:
		err = fmt.Errorf("%w: %w", ErrExists, err)
	case code == "InvalidObjectState":
		err = fmt.Errorf("%w: %w", ErrArchived, err)
	case status == http.StatusForbidden, status == http.StatusUnauthorized:
		err = fmt.Errorf("%w: %w", ErrDenied, err)
	case status == http.StatusInsufficientStorage, code == "QuotaExceeded", code == "XMinioStorageFull":
		err = fmt.Errorf("%w: %w", ErrFull, err)
	case status == http.StatusNotImplemented, code == "NotImplemented":
		err = fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	case status == http.StatusRequestedRangeNotSatisfiable:
		err = fmt.Errorf("%w: %w", ErrShort, err)
	}
	return fmt.Errorf("%s %s: %w", verb, location, err)
}

// httpStatus returns the status of the response that an error came with, or 0 if there was none.
func httpStatus(err error) int {
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) {
		return response.HTTPStatusCode()
	}
	return 0
}

// stableError omits the request id from the SDK's text. Callers compare texts to log a repeated failure once.
type stableError struct {
	text string
	err  error
}

func (a *stableError) Error() string { return a.text }
func (a *stableError) Unwrap() error { return a.err }
