package production

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// workQueue is a share group of franz-go's consumers, on a topic of numbered records.
type workQueue struct {
	t *testing.T
	p *harness.Production
	*harness.Job
	group string
	admin *kgo.Client

	mu         sync.Mutex
	deliveries map[int]int // by the record's number
}

// newWorkQueue configures a group that begins at the log start, and waits until every broker knows that.
func newWorkQueue(t *testing.T, p *harness.Production, job *harness.Job, settings ...string) *workQueue {
	q := &workQueue{t: t, p: p, Job: job, group: job.Topic + "-workers", admin: manualClient(t, p.Seeds()), deliveries: map[int]int{}}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: q.group}
	for _, setting := range append(settings, "share.auto.offset.reset=earliest") {
		name, value, _ := strings.Cut(setting, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	alter := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	if r, err := alter.RequestWith(t.Context(), q.admin); err != nil || r.Resources[0].ErrorCode != 0 {
		t.Fatalf("set %v: %+v, %v", settings, r, err)
	}
	for _, b := range q.admin.SeedBrokers() {
		redistest.Eventually(t, "the group's settings", func() bool {
			r, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
				ResourceType: resource.ResourceType, ResourceName: q.group, ConfigNames: []string{"share.auto.offset.reset"},
			}}}).RequestWith(t.Context(), b)
			return err == nil && *r.Resources[0].Configs[0].Value == "earliest"
		})
	}
	return q
}

func acceptAll(int) kgo.AckStatus { return kgo.AckAccept }

// consume runs a consumer until stop is called.
func (q *workQueue) consume(decide func(number int) kgo.AckStatus) (stop func()) {
	client := manualClient(q.t, q.p.Seeds(), kgo.ShareGroup(q.group), kgo.ConsumeTopics(q.Topic), kgo.ShareMaxRecords(100),
		kgo.FetchMaxWait(200*time.Millisecond), kgo.Dialer(harness.DialRetriably))
	ctx, cancel := context.WithCancel(q.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			for r := range client.PollFetches(ctx).RecordsAll() {
				number, _ := strconv.Atoi(string(r.Value))
				q.mu.Lock()
				q.deliveries[number]++
				q.mu.Unlock()
				r.Ack(decide(number))
			}
			_ = client.FlushAcks(ctx) // a record whose acknowledgement fails is delivered again
		}
	})
	stop = func() { cancel(); running.Wait(); client.Close() }
	q.t.Cleanup(stop)
	return stop
}

// awaitDone waits until the group has no lag, and returns the deliveries since the previous call.
func (q *workQueue) awaitDone() map[int]int {
	q.t.Helper()
	for deadline := time.Now().Add(90 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		described, err := kadm.NewClient(q.admin).DescribeShareGroupOffsets(q.t.Context(), q.group)
		all := described[q.group].Offsets.Sorted()
		if len(all) == q.Partitions && !slices.ContainsFunc(all, func(o kadm.ShareOffset) bool { return o.Lag != 0 }) {
			break
		}
		if time.Now().After(deadline) {
			q.t.Fatalf("the group still lags: %+v, %v", all, err)
		}
		if err != nil { // franz-go keeps sending this request to a coordinator that is dead
			q.admin = manualClient(q.t, q.p.Seeds())
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	defer clear(q.deliveries)
	return maps.Clone(q.deliveries)
}

// expectRecords checks that exactly the records from first up to end were delivered.
func expectRecords(t *testing.T, deliveries map[int]int, first, end int) {
	t.Helper()
	got := slices.Sorted(maps.Keys(deliveries))
	if len(got) != end-first || got[0] != first || got[len(got)-1] != end-1 {
		t.Errorf("got %d records, %v and so on; want those from %d up to %d", len(got), got[:min(len(got), 10)], first, end)
	}
}

// With default settings on three brokers and a Redis Cluster: failing records reach the dead-letter topic without
// their neighbours, and a killed broker's successors deliver only what is new.
func TestShareGroupWorksOffAQueue(t *testing.T) {
	parallelUnlessShort(t)
	p := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true, Topology: harness.Cluster, Replicas: harness.NoReplicas})
	job := numberedJob(p.Seeds(), "jobs", 6)
	job.Create(t)
	fullTopic(t, p, "dlq.jobs", 1, "errors.deadletterqueue.group.enable=true") // most partitions are led elsewhere
	q := newWorkQueue(t, p, job, "errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
	job.Produce(t, 60_000)
	const poison, rejected = 100, 6
	q.consume(func(number int) kgo.AckStatus {
		switch {
		case number == poison:
			return kgo.AckRelease
		case number < rejected:
			return kgo.AckReject
		}
		return kgo.AckAccept
	})
	deliveries := q.awaitDone()
	if expectRecords(t, deliveries, 0, job.Records); deliveries[poison] < 5 {
		t.Errorf("the failing record was delivered %d times", deliveries[poison])
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	letters, reader := map[string]bool{}, manualClient(t, p.Seeds(), kgo.ConsumeTopics("dlq.jobs"))
	for read, end := int64(0), endOffset(t, p.Seeds(), "dlq.jobs"); read < end && ctx.Err() == nil; {
		for r := range reader.PollFetches(ctx).RecordsAll() {
			letters[strings.TrimLeft(string(r.Value), "0")+":"+string(r.Headers[len(r.Headers)-1].Value)[7:8]], read = true, read+1
		}
	}
	if got := fmt.Sprint(slices.Sorted(maps.Keys(letters))); got != "[100:d 1:r 2:r 3:r 4:r 5:r :r]" {
		t.Errorf("dead letters, by rejection or delivery count: %s", got)
	}
	if lag, again := p.Metric("korvet_group_lag"), p.Metric("korvet_share_group_redeliveries_total"); lag != 0 || again < 4 {
		t.Errorf("the metrics show a lag of %v and %v redeliveries", lag, again)
	}

	p.Brokers[1].Kill9()
	done := job.Records
	job.Options = []kgo.Opt{kgo.Dialer(harness.DialRetriably)}
	job.Produce(t, 6000)
	expectRecords(t, q.awaitDone(), done, job.Records)
}

// The group's records have left Redis: some were aborted, and some compacted away.
func TestShareGroupsReadTheRemoteTier(t *testing.T) {
	parallelUnlessShort(t)
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{"--korvet.storage.worker.tick-interval=1s"}})
	var queues []*workQueue
	for _, layout := range harness.Layouts {
		for _, policy := range []string{"delete", "compact"} {
			job := numberedJob(p.Seeds(), layout.String()+"-"+policy, 1)
			job.Key = func(i int) []byte { return fmt.Append(nil, i/2) } // an odd record replaces the one before
			job.Create(t, "storage.layout="+layout.String(), "cleanup.policy="+policy, "remote.storage.enable=true", shortLag,
				"local.retention.ms=1")
			queues = append(queues, newWorkQueue(t, p, job, "share.isolation.level=read_committed"))
		}
	}
	for _, q := range queues {
		t.Run(q.Topic, func(t *testing.T) {
			t.Parallel()
			q.t = t
			q.Produce(t, 10_000)
			abortRecord(t, p, q.Topic)
			q.Options = []kgo.Opt{kgo.ProducerBatchCompression(kgo.Lz4Compression())}
			q.Produce(t, 10_000)
			redistest.Eventually(t, "the records to leave Redis", func() bool {
				local, err := kadm.NewClient(q.admin).ListLocalLogStartOffsets(t.Context(), q.Topic)
				return err == nil && local[q.Topic][0].Offset > int64(q.Records)
			})
			q.Produce(t, 1000)
			q.consume(acceptAll)
			deliveries := q.awaitDone()
			if strings.HasSuffix(q.Topic, "compact") {
				if deliveries[0] > 0 {
					t.Error("a replaced record was delivered")
				}
				for replaced := 0; replaced < q.Records; replaced += 2 {
					deliveries[replaced] = 1
				}
			}
			expectRecords(t, deliveries, 0, q.Records)
		})
	}
}

// abortRecord writes record -1 in a transaction that it aborts.
func abortRecord(t *testing.T, p *harness.Production, topic string) {
	client := manualClient(t, p.Seeds(), kgo.TransactionalID(topic))
	err := client.BeginTransaction()
	if err == nil {
		err = client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("aborted"), Value: []byte("-1")}).FirstErr()
	}
	if err == nil {
		err = client.EndTransaction(t.Context(), kgo.TryAbort)
	}
	if err != nil {
		t.Fatalf("abort a transaction: %v", err)
	}
}

func TestShareGroupContinuesAfterRecovery(t *testing.T) {
	parallelUnlessShort(t)
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{quickBackup}})
	job := numberedJob(p.Seeds(), "jobs", 2)
	job.Create(t, "remote.storage.enable=true", shortLag)
	q := newWorkQueue(t, p, job)
	job.Produce(t, 1000)
	stop := q.consume(acceptAll)
	q.awaitDone()
	stop()
	done := job.Records
	job.Produce(t, 1000)
	awaitTiered(t, p.Redis, job)
	awaitBackup(t, p.Settings, func(plan lossPlan) bool {
		return len(plan.Groups) == 1 && fmt.Sprint(plan.Groups[0].Offsets) == "[{50} {50}]"
	})

	p.LoseRedis()
	p.AwaitHalted()
	p.Recover()
	p.AwaitReady()
	job.Produce(t, 1000)
	q.consume(acceptAll)
	expectRecords(t, q.awaitDone(), done, job.Records)
}
