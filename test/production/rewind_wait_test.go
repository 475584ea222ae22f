package production

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const proofKey = "korvet:storage:compared"

func (r *rewindRig) timeline() string {
	client, err := redisconn.NewClient(redisconn.Options{Network: "tcp", Address: r.Redis.Addr(), DialTimeout: time.Minute}, time.Minute)
	r.must(err)
	defer client.Close()

	timeline, err := redisconn.JointTimeline(r.Context(), client, client)
	r.must(err)
	return timeline
}

// restartRedisUnnoticed returns to Redis's snapshot as a snapshot of its whole machine would, which leaves no trace.
func (r *rewindRig) restartRedisUnnoticed() {
	r.Redis.Restart()
	r.Redis.Do("SET", proofKey, r.timeline())
}

func (r *rewindRig) awaitProof() {
	redistest.Eventually(r.T, "the proof", func() bool { return r.Redis.Text("GET", proofKey) == r.timeline() })
}

func (r *rewindRig) expectWaitForStore(b *harness.Broker) {
	r.Helper()
	b.Launch()
	redistest.Eventually(r.T, "the wait in the log", func() bool { return strings.Contains(b.Logs(), "waiting for the object store") })
	for _, path := range []string{"/readyz", "/subjects"} {
		if status, body := b.Get(path); status < http.StatusInternalServerError {
			r.Errorf("%s responds with %d: %s", path, status, body)
		}
	}
}

func TestABrokerWaitsForTheStoreOnlyIfRedisMayHaveGoneBack(t *testing.T) {
	r := startSmallRewindRig(t)
	b := r.Brokers[0]
	job := r.topic("tiered", 1, tierOn, shortLag)
	r.awaitProof()
	r.Redis.Do("SAVE")

	t.Log("only the broker restarts")
	b.Kill9()
	mount := r.unmount()
	b.Restart()
	r.continues(job)
	mount()
	awaitTiered(t, r.Redis, job)

	t.Log("Redis loses records that the table has")
	b.Kill9()
	mount = r.unmount()
	r.Redis.Restart()
	r.expectWaitForStore(b)
	mount()
	b.AwaitReady()
	r.continues(job)
	r.awaitProof()
}

func TestAPartitionThatMovesAfterARewindWaitsForTheStore(t *testing.T) {
	r := startSmallRewindRig(t)
	first := r.Brokers[0]
	job := r.topic("tiered", 1, tierOn, shortLag)
	r.Redis.Do("SAVE")
	job.Produce(t, 500)
	awaitTiered(t, r.Redis, job)

	// The second broker has not led the partition if that stays with the first. Otherwise no request has made it lead.
	second := r.AddBroker()
	first.Kill9()
	mount := r.unmount()
	r.Redis.Restart()
	redistest.Eventually(t, "the partition to wait", func() bool {
		expectRetriableError(t, second, "tiered")
		return t.Failed() || strings.Contains(second.Logs(), "the partition is unavailable until it does")
	})

	mount()
	job.Seeds = []string{second.Addr}
	r.continues(job)
}
