package migrate_test

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/migrate"
)

func TestOnlyAnUnknownTopicIsAskedForAgainAndNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for answer, want := range map[error]int{
			nil:                           1,
			io.EOF:                        1,
			kerr.TopicAuthorizationFailed: 1,
			kerr.UnknownTopicOrPartition:  10,
			kerr.UnknownTopicID:           10,
		} {
			attempts := 0
			err := migrate.RetryUnknownTopic(t.Context(), func() error {
				attempts++
				return answer
			})
			if attempts != want || err != answer {
				t.Errorf("%v: %d attempts ended with %v, want %d", answer, attempts, err, want)
			}
		}
	})
}
