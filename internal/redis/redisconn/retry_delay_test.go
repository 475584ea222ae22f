package redisconn

import (
	"io"
	"testing"
	"time"

	"github.com/redis/rueidis"
)

func TestAReadIsRepeatedSoonHoweverOftenItHasFailed(t *testing.T) {
	delay := new(Topology).clientOption(time.Minute).RetryDelay
	if delay == nil {
		t.Fatal("the client has rueidis's delays")
	}

	for _, attempts := range []int{1, 20, 1000} {
		if got := delay(attempts, rueidis.Completed{}, io.EOF); got <= 0 || got > 200*time.Millisecond {
			t.Errorf("a pause of %v after %d attempts", got, attempts)
		}
	}
}
