package migrate

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// The pace and the limit of RetryStep. Loops that go on for as long as they make progress use them too.
const (
	RetryPause   = 250 * time.Millisecond
	RetryTimeout = time.Minute
)

// RetryStep repeats a step that a user waits for, until it succeeds, fails permanently or has failed for RetryTimeout.
func RetryStep(ctx context.Context, step func() error) error {
	return kafkaadmin.Retry(ctx, kafkaadmin.Backoff{Pause: RetryPause, Timeout: RetryTimeout}, step)
}

// RetryRequest repeats a request whose failure would end a running copy. It limits the attempts instead of the time,
// because a broker that is short of memory holds each append for seconds before it refuses it.
func RetryRequest(ctx context.Context, request func() error) error {
	backoff := kafkaadmin.Backoff{Pause: 50 * time.Millisecond, MaxPause: time.Second, Attempts: 60}
	return kafkaadmin.Retry(ctx, backoff, request)
}
