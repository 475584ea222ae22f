package production

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Only one partition is written during the freeze, so some connections time out and the idle ones survive.
func TestBrokerResumesAfterALongRedisFreeze(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := startFleet(t, 1)
	producer, broker := f.client(), f.Brokers[0]
	f.produce(producer)
	f.Redis.Pause()
	acked := make(chan error, 1)
	producer.Produce(f.ctx, kgo.StringRecord("v"), func(_ *kgo.Record, err error) { acked <- err })
	redistest.Eventually(t, "the breaker to open", func() bool { return strings.Contains(broker.Logs(), "redis cannot be reached") })
	time.Sleep(6 * time.Second) // the freeze also outlasts the dials that began before
	f.Redis.Resume()
	f.must(nil, <-acked)
	f.produce(producer)
	broker.AwaitReady()
}
