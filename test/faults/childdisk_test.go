package faults

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// The child Redis and the tier share a disk that records fill. Every acknowledged record survives a restart on the full
// disk, and producers continue once there is space.
func TestAFullDiskUnderTheChildRedis(t *testing.T) {
	t.Parallel()
	d := ownFileSystem(t, 128<<20)
	if d == nil {
		harness.MissingPrerequisite(t, "this machine does not let the test mount a file system")
	}
	ballast, wrapper := filepath.Join(d.dir, "ballast"), filepath.Join(t.TempDir(), "korvet")
	script := fmt.Sprintf("#!/bin/sh\nexec %s %q \"$@\"\n", d.enter, harness.Binary(t))
	if err := errors.Join(os.WriteFile(ballast, make([]byte, 48<<20), 0o600), writeScript(wrapper, script)); err != nil {
		t.Fatal(err)
	}
	b := harness.Start(t, harness.Options{
		Own: true, Binary: wrapper, DataDir: d.mountPoint + "/data", Args: []string{"--korvet.redis.child-maxmemory=24MB"},
	})
	pool := make([]byte, 40<<20)
	_, _ = rand.Read(pool)
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 1, Value: func(i int) []byte {
		return pool[i%400*100_000:][:100_000]
	}}
	job.Create(t)
	eventually(t, "the log and /readyz to name the disk", func() error {
		produceUntilRefused(t, b, job) // a copy that fails gives its space back
		const problem = "the disk of the data directory is almost full, so records are refused"
		if _, ready := b.Get("/readyz"); !strings.Contains(ready, problem) || !strings.Contains(b.Logs(), problem) {
			return fmt.Errorf("/readyz returns %s", ready)
		}
		return nil
	})
	if b.Metric("korvet_broker_produce_throttled_seconds_total") == 0 || b.Metric("korvet_storage_overflows_total") != 1 {
		t.Error("the producer was not slowed down, or the topic did not overflow")
	}
	t.Logf("%d MB were accepted", job.Records/10)
	b.Restart()
	job.Verify(t)
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	job.Produce(t, 5e6)
	job.Verify(t)
}

// produceUntilRefused sends a job's records one by one, until the broker refuses one because of its disk.
func produceUntilRefused(t *testing.T, b *harness.Broker, job *harness.Job) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.DefaultProduceTopic(job.Topic), kgo.RecordRetries(0),
		kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	defer cancel()
	for {
		err := client.ProduceSync(ctx, &kgo.Record{Value: job.Value(job.Records)}).FirstErr()
		switch {
		case err == nil:
			job.Records++
		case errors.Is(err, kerr.KafkaStorageError) && b.Metric(`korvet_redis_refused_writes_total{reason="disk_full"}`) > 0:
			return
		case !kerr.IsRetriable(err):
			t.Fatalf("after %d records: %v", job.Records, err)
		}
	}
}

// writeScript holds off forks while it writes, because a script cannot be started while a child has it open for writing.
func writeScript(path, script string) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, []byte(script), 0o700)
}
