package production

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// Redis has 48 MB. The topic is not tiered until it overflows, in the middle of the first transaction.
func TestLargeTransactionCommitsIfItFitsAndOtherwiseFailsWithTheLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{
		Own: true, DataDir: t.TempDir(), Args: []string{"--korvet.redis.child-maxmemory=48MB"},
	})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "orders", Partitions: 3, Value: hexValues(1000)}
	job.Create(t)
	job.Produce(t, 21e6)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.TransactionalID("import"),
		kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ConsumeTopics(job.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	transact := func(first, end int) error {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		failure := kgo.AbortingFirstErrPromise(client)
		for i := first; i < end; i++ {
			client.Produce(ctx, &kgo.Record{Topic: job.Topic, Partition: int32(i % 3), Value: job.Value(i)}, failure.Promise())
		}
		err := failure.Err()
		return errors.Join(err, client.EndTransaction(ctx, err == nil))
	}
	const fits, tooMany = 30_000, 45_000
	committed := job.Records + fits
	if err := transact(job.Records, committed); err != nil {
		t.Fatalf("a transaction of two thirds of Redis: %v", err)
	}
	if err := transact(0, tooMany); !errors.Is(err, kerr.RecordListTooLarge) {
		t.Fatalf("a transaction that is larger than Redis: %v", err)
	}
	awaitLog(t, b, "of a maxmemory of 48 MiB")
	if err := transact(committed, committed+3000); err != nil {
		t.Fatalf("the transaction after that: %v", err)
	}
	var read [3]int
	for read[0]+read[1]+read[2] < committed+3000 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %v records: %v", read, err)
		}
		for r := range fetches.RecordsAll() {
			if !bytes.Equal(r.Value, job.Value(3*read[r.Partition]+int(r.Partition))) {
				t.Fatalf("a wrong record at offset %d of partition %d", r.Offset, r.Partition)
			}
			read[r.Partition]++
		}
	}
}
