package production

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/test/harness"
)

const failedTasks = `korvet_storage_archive_tasks_total{result="failed"}`

// busyTopic creates a tiered topic of JSON whose fields change as it goes on.
func busyTopic(t *testing.T, seeds []string, name string, partitions int, settings ...string) *harness.Job {
	text := hexValues(400)
	job := &harness.Job{Seeds: seeds, Topic: name, Partitions: partitions, Value: func(i int) []byte {
		return fmt.Appendf(nil, `{"id":%d,"text":"%s","field%d":true}`, i, text(i), i/50_000)
	}}
	job.Create(t, append(settings, "remote.storage.enable=true", "storage.layout=batch")...)
	return job
}

// topicOfABroker returns a topic name that belongs to a broker's worker.
func topicOfABroker(redis *redistest.Server) string {
	reply := redis.Do("HGETALL", "korvet:storage:worker")
	fields, _ := reply.AsStrMap()
	workers := leases.ParseWorkers(fields)
	for n := 0; ; n++ {
		name := fmt.Sprint("busy-", n)
		if slices.ContainsFunc(workers, func(w leases.Worker) bool {
			return !leases.Standalone(w.Owner) && w.Holds(topicbucket.Of(name))
		}) {
			return name
		}
	}
}

// The copy lag holds back a backlog until Redis is full. A backlog is shared however slowly it arrived, and a single
// partition gives each helper one task, so that none is too busy for it.
func TestThreeBrokersShareTheCopiesOfOneTopic(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true, MaxMemory: "512mb"})
	awaitShares(t, p.Redis, 21, 21, 22)
	job := busyTopic(t, p.Seeds(), "busy", 1, "segment.bytes=8388608", "remote.copy.lag.ms=3600000")
	job.Produce(t, 80<<20)

	p.Redis.Do("CONFIG", "SET", "maxmemory", "48mb")
	written := make([]float64, len(p.Brokers))
	redistest.Eventually(t, "a commit with files of every broker", func() bool {
		for i, b := range p.Brokers {
			written[i] = b.Metric("korvet_storage_archive_bytes_total")
		}
		return slices.Min(written) > 0
	})

	job.Verify(t)
	total := written[0] + written[1] + written[2]
	failed := p.Metric(failedTasks)
	if slices.Max(written) > total/2 || failed > 0 {
		t.Errorf("the brokers wrote %.0f bytes, and %.0f tasks failed", written, failed)
	}
}

func TestCopiesGoOnWhileHelpersStallAndDie(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for default timeouts")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{MaxMemory: "48mb"})
	owner := p.Brokers[0]
	stalling := harness.StartWorker(t, p.Redis, p.Settings...)
	dying := harness.StartWorker(t, p.Redis, p.Settings...)
	awaitShares(t, p.Redis, 21, 21, 22)
	job := busyTopic(t, p.Seeds(), topicOfABroker(p.Redis), 4)
	job.Produce(t, 60<<20)
	if !strings.Contains(owner.Logs(), "other workers help to copy a busy topic") {
		t.Errorf("no worker has helped:\n%s", owner.Logs())
	}
	stalling.Pause()
	job.Produce(t, 60<<20)
	stalling.Resume()
	awaitShares(t, p.Redis, 21, 21, 22)
	dying.Kill9()
	job.Produce(t, 60<<20)
	job.Verify(t)
	if !strings.Contains(owner.Logs(), "another worker failed to help") {
		t.Errorf("no failure was logged:\n%s", owner.Logs())
	}
	redistest.Eventually(t, "the dead worker's mailbox to expire", func() bool {
		reply := p.Redis.Do("KEYS", leases.MailboxPrefix("korvet")+"*")
		keys, err := reply.AsStrSlice()
		return err == nil && len(keys) == 0
	})
}
