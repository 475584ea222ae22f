package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"
)

// obstacle is a difference between the registries that an operator must resolve.
type obstacle struct{ error }

func obstaclef(format string, args ...any) error { return obstacle{fmt.Errorf(format, args...)} }

// errStillReferenced means that a version stays for one that the source does not have. That harms no client.
var errStillReferenced = errors.New("the version is still referenced at the target")

// IsFinal reports whether an error lasts until an operator or the source changes something.
func IsFinal(err error) bool {
	code := status(err)
	refused := code >= 400 && code < 500 && code != http.StatusRequestTimeout && code != http.StatusTooManyRequests
	return refused || errors.As(err, new(obstacle))
}

// isOutage reports whether an error is about a whole registry.
func isOutage(err error) bool {
	unanswered := errors.As(err, new(*url.Error)) || errors.Is(err, context.Canceled)
	return unanswered || status(err) == http.StatusUnauthorized
}

// status returns the HTTP status of a registry's error, or 0.
func status(err error) int {
	if failure, ok := errors.AsType[*sr.ResponseError](err); ok {
		return failure.StatusCode
	}
	return 0
}

// subjectError adds the way past any subject.
func subjectError(name string, err error) error {
	return fmt.Errorf("subject %s: %w (--subjects '!%[1]s' leaves it out)", name, err)
}
