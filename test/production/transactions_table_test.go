package production

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// overlapping writes to one tiered partition with two producers, one of which always has a transaction open.
type overlapping struct {
	*fleet
	job       *harness.Job
	producers [2]*kgo.Client
	committed []int64 // offsets
	end       int64
}

func startOverlapping(t *testing.T, maxMemory string, settings ...string) *overlapping {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	o := &overlapping{fleet: &fleet{Production: harness.StartProduction(t, harness.Profile{FileTier: true, MaxMemory: maxMemory}), t: t, ctx: ctx}}
	o.job, o.admin = tieredJob(t, o.Production, 1, settings...), kadm.NewClient(o.client())
	for i := range o.producers {
		o.producers[i] = o.client(kgo.TransactionalID(fmt.Sprint("producer-", i)))
	}
	return o
}

// run writes 3n+1 transactions and aborts every third, including the first and the last.
func (o *overlapping) run(n, records int) {
	finish := func(i int) {
		o.must(nil, o.producers[i%2].EndTransaction(o.ctx, i%3 > 0))
		o.end += int64(records) + 1
	}
	for i := range 3*n + 1 {
		list := make([]*kgo.Record, records)
		for k := range list {
			list[k] = &kgo.Record{Topic: o.job.Topic, Value: o.job.Value(i*records + k)}
		}
		o.must(nil, o.producers[i%2].BeginTransaction())
		o.must(nil, o.producers[i%2].ProduceSync(o.ctx, list...).FirstErr())
		for _, r := range list {
			if i%3 > 0 {
				o.committed = append(o.committed, r.Offset)
			}
		}
		if i > 0 {
			finish(i - 1)
		}
	}
	finish(3 * n)
}

// expectCommitted checks that a consumer gets exactly the committed records and reaches the end of the log.
func (o *overlapping) expectCommitted(level kgo.IsolationLevel) {
	o.t.Helper()
	consumer := o.client(kgo.ConsumeTopics(o.job.Topic), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	var offsets []int64
	for next := int64(0); next < o.end; {
		fetches := consumer.PollFetches(o.ctx)
		o.must(nil, fetches.Err())
		for r := range fetches.RecordsAll() {
			if next = r.Offset + 1; !r.Attrs.IsControl() {
				offsets = append(offsets, r.Offset)
			}
		}
	}
	if !slices.Equal(offsets, o.committed) {
		o.t.Errorf("read %d records, want the %d committed ones:\n%.400s\n%.400s", len(offsets), len(o.committed), fmt.Sprint(offsets), fmt.Sprint(o.committed))
	}
}

func (o *overlapping) command(want string, args ...string) {
	o.t.Helper()
	if out, err := exec.CommandContext(o.ctx, harness.Binary(o.t), args...).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		o.t.Fatalf("%v: %v, want %q in:\n%s", args, err, want, out)
	}
}

func TestOverlappingTransactionsPassThroughASmallRedis(t *testing.T) {
	o := startOverlapping(t, "32mb")
	o.run(20, 1000)
	o.expectCommitted(kgo.ReadCommitted())
	o.command("0 problems", append([]string{"tables", "verify", o.job.Topic}, o.Settings...)...)
}

func TestCommittedRecordsAreTieredMigratedAndRecovered(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"record", "batch", "shared"} {
		t.Run(layout, func(t *testing.T) {
			o := startOverlapping(t, "", "storage.layout="+layout, shortLag)
			o.run(2, 10)
			o.expectCommitted(kgo.ReadCommitted())
			o.job.Records = int(o.end)
			awaitTiered(t, o.Redis, o.job)
			o.command(" 40 rows read", append([]string{"tables", "verify", o.job.Topic}, o.Settings...)...)
			o.command("everything is copied", "migrate", "--run", "--topic", o.job.Topic, "--to", "copy", "--stop-when-caught-up", "--bootstrap-server", o.Seeds()[0])
			if ends, err := o.admin.ListEndOffsets(o.ctx, "copy"); err != nil || ends["copy"][0].Offset != 40 {
				t.Errorf("migrated %v, %v; want 40 records", ends, err)
			}

			o.Brokers[0].Stop()
			o.Redis.Do("FLUSHALL")
			o.command(o.job.Topic, append([]string{"recover"}, o.Settings...)...)
			o.Brokers[0].Restart()
			redistest.Eventually(t, "the last stable offset to be the table's end", func() bool {
				stable, _ := o.admin.ListCommittedOffsets(o.ctx, o.job.Topic)
				return stable[o.job.Topic][0].Offset == o.end
			})
			o.expectCommitted(kgo.ReadCommitted())
			o.expectCommitted(kgo.ReadUncommitted())
		})
	}
}

// The fetch would wait longer than the test may run.
func TestACommitWakesAWaitingConsumer(t *testing.T) {
	o := startOverlapping(t, "")
	producer := o.producers[0]
	consumer := o.client(kgo.ConsumeTopics(o.job.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Hour))
	for _, offset := range []int64{0, 2} {
		o.must(nil, producer.BeginTransaction())
		r := &kgo.Record{Topic: o.job.Topic}
		o.must(nil, producer.ProduceSync(o.ctx, r).FirstErr())
		if stable, err := o.admin.ListCommittedOffsets(o.ctx, o.job.Topic); err != nil || stable[o.job.Topic][0].Offset != offset || consumer.BufferedFetchRecords() > 0 {
			t.Errorf("last stable offset %v, %v, %d records fetched; want %d and none", stable, err, consumer.BufferedFetchRecords(), offset)
		}
		o.must(nil, producer.EndTransaction(o.ctx, kgo.TryCommit))
		if got := consumer.PollFetches(o.ctx).Records(); len(got) != 1 || got[0].Offset != offset {
			t.Fatalf("fetched %v, want offset %d", got, offset)
		}
	}
}
