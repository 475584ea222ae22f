package kafkaadmin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// permanentError marks an error that no retry can fix.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Permanent marks an error as one that no retry can fix. It keeps its text.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether an error was marked by Permanent.
func IsPermanent(err error) bool { return errors.As(err, new(permanentError)) }

// Retriable reports whether a retry may succeed. An error without a Kafka code is assumed to be a connection failure.
// That includes context.DeadlineExceeded, which a connection's timeout matches too, so callers check their own context.
func Retriable(err error) bool {
	if IsPermanent(err) {
		return false
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	return !errors.Is(err, context.Canceled)
}

// Retries says how Retry repeats an operation.
type Retries struct {
	Backoff  wait.Backoff
	Attempts int           // 0: no limit
	Timeout  time.Duration // after which a failure is returned; 0: no limit
}

// Retry calls f until it succeeds, fails with an error that is not Retriable, or has used up the retries. It returns
// f's last result, or ctx's error if ctx ends first.
func Retry(ctx context.Context, r Retries, f func() error) error {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		err := f()
		if err == nil || !Retriable(err) || errors.Is(err, ctx.Err()) {
			return err
		}
		timedOut := r.Timeout > 0 && time.Since(began) > r.Timeout
		if timedOut || attempt == r.Attempts {
			return err
		}
		if !r.Backoff.Sleep(ctx) {
			return ctx.Err()
		}
	}
}
