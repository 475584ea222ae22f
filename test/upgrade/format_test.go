package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	noWorker  = "--korvet.storage.worker.enabled=false"
	fastTicks = "--korvet.storage.worker.tick-interval=200ms"
)

// The upgrade cannot see a broker whose heartbeats are late, or a worker that is waiting for the lease.
func TestRunningOldProcessesNeitherSkipNorDropNewEntries(t *testing.T) {
	old := oldRelease(t, harness.Format1)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	unseen := harness.Start(t, harness.Options{Own: true, Binary: old, Args: []string{
		tier, noWorker, "--korvet.broker.id=7", "--korvet.broker.heartbeat-interval=10m", "--korvet.broker.stale-after=20m",
	}})
	redis := unseen.Redis
	var jobs []*harness.Job
	for _, topic := range []string{"batch", "shared", "record"} {
		job := &harness.Job{Seeds: []string{unseen.Addr}, Topic: topic, Partitions: 1, Value: order}
		job.Create(t, "remote.storage.enable=true", "segment.ms=100", "local.retention.ms=1")
		job.Produce(t, 1e4)
		jobs = append(jobs, job)
	}
	oldEnd := int64(jobs[0].Records)
	paused := harness.Start(t, harness.Options{Own: true, Binary: old, Redis: redis, Args: []string{tier, noWorker, "--korvet.broker.id=8"}})
	oldWorker := harness.Start(t, harness.Options{Own: true, Binary: old, Redis: redis, Args: []string{
		tier, fastTicks, "--korvet.broker.enabled=false", "--korvet.storage.worker.lease-duration=3s",
	}})
	signal(t, syscall.SIGSTOP, paused, oldWorker)
	redistest.Eventually(t, "the upgrade succeeds", func() bool {
		_, err := run(t, harness.Binary(t), "upgrade", "--redis-uri", redis.URI())
		return err == nil
	})
	signal(t, syscall.SIGCONT, paused, oldWorker)
	redistest.Eventually(t, "the paused broker stops", func() bool { return strings.Contains(paused.Logs(), "a newer broker runs") })

	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: []string{tier, noWorker}})
	for _, job := range jobs {
		job.Seeds = []string{b.Addr}
		for _, layout := range []string{job.Topic, "record"} { // an old reader would skip to the records behind the batches
			if err := setLayout(t, b.Addr, job.Topic, layout); err != nil {
				t.Fatal(err)
			}
			job.Produce(t, 1e5)
		}
	}
	admin, end := kadm.NewClient(connect(t, b.Addr)), int64(jobs[0].Records)
	awaitCold(t, admin, end, "record") // the old worker is at work
	redistest.Eventually(t, "the old worker reports the mark", func() bool { return strings.Contains(oldWorker.Logs(), "entry-format-2") })

	b.Stop() // frees the partitions for the old broker
	for _, topic := range []string{"batch", "shared"} {
		for _, offset := range []int64{0, oldEnd, oldEnd + 1} {
			if next := fetch(t, unseen.Addr, topic, offset); next > max(offset, oldEnd) {
				t.Errorf("%s: the old broker moved a consumer from offset %d to %d", topic, offset, next)
			}
		}
		if _, err := probe.Broker(unseen.Addr).Produce(topic, "late", -1); err == nil {
			t.Errorf("%s: the old broker appended to a marked partition", topic)
		}
	}
	b.Restart()
	for _, job := range jobs {
		job.Verify(t)
	}
	oldWorker.Stop()
	harness.StartWorker(t, redis, tier, fastTicks)
	awaitCold(t, admin, end, "batch", "shared")
	for _, job := range jobs {
		job.Verify(t)
	}
}

func oldRelease(t *testing.T, commit string) string {
	if testing.Short() {
		t.Skip("starts several processes")
	}
	old := harness.Release(t, commit)
	harness.Binary(t) // compiles now, not while the old release's leases and transactions time out
	t.Parallel()
	return old
}

func run(t *testing.T, binary string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func mustRun(t *testing.T, binary string, args ...string) {
	t.Helper()
	if out, err := run(t, binary, args...); err != nil {
		t.Fatalf("%s %v: %v\n%s", binary, args, err, out)
	}
}

func signal(t *testing.T, s syscall.Signal, processes ...*harness.Broker) {
	for _, p := range processes {
		if pid := p.Pid(); pid == 0 || syscall.Kill(pid, s) != nil {
			t.Fatalf("cannot send %v to process %d", s, pid)
		}
	}
}

func connect(t *testing.T, addr string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(addr))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func setLayout(t *testing.T, addr, topic, layout string) error {
	results, err := kadm.NewClient(connect(t, addr)).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "storage.layout", Value: &layout}}, topic)
	if err == nil && results[0].Err != nil {
		return fmt.Errorf("%w: %s", results[0].Err, results[0].ErrMessage)
	}
	return err
}

// fetch asks one broker for records, and returns the offset that a consumer would continue at.
func fetch(t *testing.T, addr, topic string, offset int64) int64 {
	client := connect(t, addr)
	topics, err := kadm.NewClient(client).ListTopics(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	req, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.FetchOffset, part.PartitionMaxBytes = offset, 1<<20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	got := resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil && !errors.Is(err, kerr.NotLeaderForPartition) { // consumers would reset or fail
		t.Errorf("fetch %s at %d: %v", topic, offset, err)
	}
	for h, ok := batch.Peek(got.RecordBatches); ok; h, ok = batch.Peek(got.RecordBatches) {
		offset, got.RecordBatches = h.LastOffset+1, got.RecordBatches[h.Size:]
	}
	return offset
}
