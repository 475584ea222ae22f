package kafkaadmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// dialTimeout returns the error of a connection that was not made in time.
func dialTimeout(t *testing.T) error {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dialer := net.Dialer{Deadline: time.Unix(1, 0)}
	_, err = dialer.Dial("tcp", listener.Addr().String())
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("dial: %v", err)
	}
	return err
}

func TestRetryRepeatsOnlyWhatMayPass(t *testing.T) {
	const limit = 3
	for failure, want := range map[error]int{
		io.EOF:         limit,
		dialTimeout(t): limit,
		fmt.Errorf("partition 0: %w", kerr.NotLeaderForPartition): limit,
		kerr.TopicAuthorizationFailed:                             1,
		Permanent(kerr.UnknownTopicOrPartition):                   1,
		context.Canceled:                                          1,
	} {
		attempts := 0
		err := Retry(t.Context(), Retries{Attempts: limit}, func() error {
			attempts++
			return failure
		})
		if attempts != want || err != failure {
			t.Errorf("%v: %d attempts ended with %v, want %d", failure, attempts, err, want)
		}
	}
}

func TestRetryEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	err := Retry(ctx, Retries{Backoff: wait.Backoff{First: time.Hour}}, func() error {
		cancel()
		return io.EOF
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("ended with %v", err)
	}
}
