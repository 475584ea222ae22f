package production

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// badDay is three brokers with default settings, under load.
type badDay struct {
	*harness.Production
	t     *testing.T
	admin *kadm.Client

	orders, payments, state, flood, bystander *feed
	billing, audit, watcher                   *committer
}

// The bystander's longest pause is logged. Its target is 5 s on a machine that runs nothing else.
func TestMainJobThroughABadDay(t *testing.T) {
	parallelUnlessShort(t)
	d := startBadDay(t)

	d.abandonTransaction()
	d.payments.setRate(unlimited)
	d.awaitHeldBack(d.payments, "abandoned-job")
	d.flood.setRate(unlimited)
	d.awaitHeldBack(d.flood, "flood")
	d.requireBystanderProgress()
	d.billing.stop()
	d.audit.stop()
	d.awaitBackupAndCopy()
	t.Logf("longest pause of the bystander: %v for its producer, %v for its group",
		d.bystander.pauses.longest(), d.watcher.pauses.longest())
	d.watcher.stop()

	copied := d.offsets(d.admin.ListLatestRemoteOffsets, "orders", "payments")
	d.loseRedis()
	t.Log(d.Recover())
	d.AwaitReady()

	ends := d.offsets(d.admin.ListEndOffsets, "orders", "payments", "state", "flood", "bystander")
	d.requireCopiedRecords(d.orders, copied, ends)
	d.requireCopiedRecords(d.payments, copied, ends)
	d.requireResumed(d.billing, d.billing.committed())
	for _, c := range []*committer{d.audit, d.watcher} { // their topics were not tiered, and restart empty
		d.requireResumed(c, d.produceToAll(c, ends))
	}
}

func startBadDay(t *testing.T) *badDay {
	d := &badDay{Production: harness.StartProduction(t, harness.Profile{Brokers: 3}), t: t}
	d.admin = kadm.NewClient(manualClient(t, d.Seeds()))
	d.orders = startFeed(t, d.Seeds(), "orders", 6, 2000, "remote.storage.enable=true")
	d.payments = startFeed(t, d.Seeds(), "payments", 3, 500, "remote.storage.enable=true")
	d.state = startFeed(t, d.Seeds(), "state", 3, 1000, "cleanup.policy=compact")
	d.flood = startFeed(t, d.Seeds(), "flood", 6, 100)
	d.bystander = startFeed(t, d.Seeds(), "bystander", 3, 20)
	d.billing = startCommitter(t, d.Seeds(), "billing", "orders")
	d.audit = startCommitter(t, d.Seeds(), "audit", "state", kgo.ServerSideBalancer())
	d.watcher = startCommitter(t, d.Seeds(), "watcher", "bystander")

	// More than Redis holds goes through the tiered topics first, so that their tables have records.
	d.orders.setRate(unlimited)
	d.payments.setRate(unlimited)
	d.await("150 MB in each tiered topic", func() bool { return min(d.orders.acked.Load(), d.payments.acked.Load()) > 150_000 })
	d.orders.setRate(2000)
	d.payments.setRate(500)
	return d
}

func (d *badDay) await(what string, condition func() bool) {
	d.t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); !condition(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			_, status := d.Brokers[0].Get("/readyz")
			d.t.Fatalf("gave up waiting for %s; /readyz: %s", what, status)
		}
	}
}

func (d *badDay) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// abandonTransaction leaves a record open in every partition of payments, with Kafka's longest default timeout.
func (d *badDay) abandonTransaction() {
	client := manualClient(d.t, d.Seeds(), kgo.TransactionalID("abandoned-job"), kgo.TransactionTimeout(15*time.Minute))
	d.must(client.BeginTransaction())
	for p := range int32(d.payments.Partitions) {
		d.must(client.ProduceSync(d.t.Context(), &kgo.Record{Topic: "payments", Partition: p}).FirstErr())
	}
}

// awaitHeldBack waits until a feed has stopped and every broker names the cause.
func (d *badDay) awaitHeldBack(f *feed, cause string) {
	d.await(f.Topic+" to be held back", func() bool { return f.pauses.current() > 3*time.Second })
	for _, b := range d.Brokers {
		d.await("/readyz to name "+cause, func() bool {
			_, status := b.Get("/readyz")
			return strings.Contains(status, cause)
		})
	}
}

// requireBystanderProgress requires that records, commits and a new group all get through the full Redis.
func (d *badDay) requireBystanderProgress() {
	late := startCommitter(d.t, d.Seeds(), "latecomer", "bystander")
	defer late.stop()
	goal := d.bystander.acked.Load() + 300
	d.await("the bystander's groups to commit new records", func() bool { return min(d.watcher.total(), late.total()) >= goal })
}

func (d *badDay) offsets(list func(context.Context, ...string) (kadm.ListedOffsets, error), topics ...string) (o kadm.ListedOffsets) {
	d.await("the offsets of all partitions", func() bool {
		var err error
		o, err = list(d.t.Context(), topics...)
		return err == nil && o.Error() == nil
	})
	return o
}

// awaitBackupAndCopy waits until the backup has the stopped groups' commits, and the table of orders has passed them.
// Both must go on while Redis is full.
func (d *badDay) awaitBackupAndCopy() {
	backups := func() float64 { return d.Metric("korvet_recovery_file_writes_total") }
	before := backups() // the next one may have begun before the last commit
	d.await("two backups", func() bool { return backups() >= before+2 })
	for p, offset := range d.billing.committed() {
		d.await("orders to be copied", func() bool {
			return d.offsets(d.admin.ListLatestRemoteOffsets, "orders")["orders"][p].Offset >= offset
		})
	}
}

// loseRedis replaces Redis by an empty one, and stops the producers after they have retried in vain.
func (d *badDay) loseRedis() {
	d.LoseRedis()
	for _, b := range d.Brokers {
		d.await("/readyz to name the cure", func() bool {
			code, status := b.Get("/readyz")
			return code == http.StatusServiceUnavailable && strings.Contains(status, "korvet recover")
		})
	}
	d.await("the producers to retry", func() bool { return d.bystander.pauses.current() > 8*time.Second })
	reply := d.Redis.Do("KEYS", "*")
	if keys, err := reply.AsStrSlice(); err != nil || len(keys) > 0 {
		d.t.Errorf("the brokers wrote to the empty Redis: %v, error %v", keys, err)
	}
	for _, f := range []*feed{d.orders, d.payments, d.state, d.flood, d.bystander} {
		f.stop()
	}
}

// requireCopiedRecords reads a recovered topic and requires every record once, in order and unchanged.
func (d *badDay) requireCopiedRecords(f *feed, copied, ends kadm.ListedOffsets) {
	next, left := map[int32]int64{}, int64(0)
	for p, end := range ends[f.Topic] {
		if last := copied[f.Topic][p].Offset; last <= 0 || end.Offset <= last {
			d.t.Fatalf("%s partition %d ends at %d, but was copied up to offset %d", f.Topic, p, end.Offset, last)
		}
		left += end.Offset
	}
	d.t.Logf("%s: reading %d recovered records", f.Topic, left)
	client := manualClient(d.t, d.Seeds(), kgo.ConsumeTopics(f.Topic))
	for left > 0 {
		for _, r := range d.poll(client) {
			want := f.Value(int(next[r.Partition])*f.Partitions + int(r.Partition))
			if r.Offset != next[r.Partition] || !bytes.Equal(r.Value, want) {
				d.t.Fatalf("%s partition %d: read %.40q at %d, want %.40q at %d", f.Topic, r.Partition, r.Value, r.Offset, want, next[r.Partition])
			}
			next[r.Partition]++
			left--
		}
	}
}

func (d *badDay) poll(client *kgo.Client) []*kgo.Record {
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Minute)
	defer cancel()
	fetches := client.PollFetches(ctx)
	d.must(fetches.Err())
	return fetches.Records()
}

// produceToAll writes a record to each partition of a group's recovered topic, and returns their offsets. None may be
// below what the group had committed.
func (d *badDay) produceToAll(c *committer, ends kadm.ListedOffsets) map[int32]int64 {
	client, offsets := manualClient(d.t, d.Seeds()), map[int32]int64{}
	for p, end := range ends[c.topic] {
		r, err := client.ProduceSync(d.t.Context(), &kgo.Record{Topic: c.topic, Partition: p, Key: []byte("k")}).First()
		if d.must(err); r.Offset != end.Offset || r.Offset < c.committed()[p] {
			d.t.Errorf("%s partition %d: offset %d, after end %d and commit %d", c.topic, p, r.Offset, end.Offset, c.committed()[p])
		}
		offsets[p] = r.Offset
	}
	return offsets
}

// requireResumed requires that a group has these commits, and that a new member's first records are at them.
func (d *badDay) requireResumed(c *committer, want map[int32]int64) {
	commits, err := d.admin.FetchOffsets(d.t.Context(), c.group)
	d.must(err)
	restored, first := map[int32]int64{}, map[int32]int64{}
	for p, commit := range commits[c.topic] {
		restored[p] = commit.At
	}
	client := manualClient(d.t, d.Seeds(), kgo.ConsumerGroup(c.group), kgo.ConsumeTopics(c.topic), kgo.DisableAutoCommit())
	for len(first) < len(want) {
		for _, r := range d.poll(client) {
			if _, seen := first[r.Partition]; !seen {
				first[r.Partition] = r.Offset
			}
		}
	}
	if len(want) == 0 || !maps.Equal(restored, want) || !maps.Equal(first, want) {
		d.t.Errorf("group %s has the commits %v and resumed at %v, want %v", c.group, restored, first, want)
	}
}
