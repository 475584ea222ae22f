package migrate

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// The pace and the limit of RetryStep. Loops that go on for as long as they make progress use them too.
const (
	RetryPause   = 250 * time.Millisecond
	RetryTimeout = time.Minute
)

// RetryStep repeats a step that a user waits for, until it succeeds, fails permanently or has failed for RetryTimeout.
func RetryStep(ctx context.Context, step func() error) error {
	return kafkaadmin.Retry(ctx, kafkaadmin.Retries{Backoff: wait.Backoff{First: RetryPause}, Timeout: RetryTimeout}, step)
}

// RetryRequest repeats a request whose failure would end a running copy. It limits the attempts instead of the time,
// because a broker that is short of memory holds each append for seconds before it refuses it.
func RetryRequest(ctx context.Context, request func() error) error {
	retries := kafkaadmin.Retries{Backoff: wait.Backoff{First: 50 * time.Millisecond, Max: time.Second}, Attempts: 60}
	return kafkaadmin.Retry(ctx, retries, request)
}

// RetryUnknownTopic repeats a request about a topic that is known to exist, while the answer is that it does not.
// Brokers learn of a new topic one after the other, and each request may reach another one. After about three seconds
// the topic counts as deleted, and the last error is returned. Any other result is returned at once.
func RetryUnknownTopic(ctx context.Context, request func() error) error {
	retries := kafkaadmin.Retries{Backoff: wait.Backoff{First: 50 * time.Millisecond, Max: 500 * time.Millisecond}, Attempts: 10}
	var result error
	err := kafkaadmin.Retry(ctx, retries, func() error {
		result = request()
		if isUnknownTopic(result) {
			return result
		}
		return nil
	})
	return cmp.Or(err, result)
}

func isUnknownTopic(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID)
}
