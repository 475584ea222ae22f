package production

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

// partitionsPerTopic is the largest size of the topics of BenchmarkPartitions.
const partitionsPerTopic = 1000

// BenchmarkPartitions measures, with three brokers, how long it takes until partitions accept a record: all of them after
// their creation and after a restart of all brokers, and one broker's after SIGTERM and after SIGKILL. Each time, a group
// of that broker must also accept a commit.
func BenchmarkPartitions(b *testing.B) {
	for _, count := range []int{100, 1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			p := harness.StartProduction(b, harness.Profile{Brokers: 3, FileTier: true, MaxMemory: "4gb"})
			w := newSweeper(b, p)
			var all []topicPartition
			size := min(count, partitionsPerTopic)
			for i := range count / size {
				job := &harness.Job{Seeds: p.Seeds(), Topic: fmt.Sprint("t", i), Partitions: size}
				job.Create(b)
				for partition := range int32(size) {
					all = append(all, topicPartition{job.Topic, partition})
				}
			}
			w.measure("first", all)
			w.reportMemory()

			last, moving := p.Brokers[2], w.byLeader(all)[2]
			w.produce(moving) // so that their leases are running
			var stopping sync.WaitGroup
			stopping.Go(last.Stop)
			w.avoid = 2
			w.measure("term", moving)
			stopping.Wait()

			last.Restart()
			w.avoid = -1
			redistest.Eventually(b, "the broker to lead again", func() bool { return len(w.byLeader(moving)[2]) == len(moving) })
			w.produce(moving)
			last.Kill9()
			w.avoid = 2
			w.measure("kill", moving)

			for _, broker := range p.Brokers {
				broker.Stop()
			}
			began := time.Now()
			for _, broker := range p.Brokers {
				broker.Restart()
			}
			b.ReportMetric(time.Since(began).Seconds()/3, "ready-s")
			w.avoid = -1
			w.measure("restart", all)
			b.ReportMetric(0, "ns/op")
		})
	}
}

type topicPartition struct {
	topic     string
	partition int32
}

// sweeper writes one record to each of many partitions. It sends plain requests, so that no client's backoff is measured.
type sweeper struct {
	b      *testing.B
	p      *harness.Production
	client *kgo.Client
	batch  []byte
	group  string // placed on broker 2
	avoid  int32  // a broker that gets no records, or -1
}

func newSweeper(b *testing.B, p *harness.Production) *sweeper {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Seeds()...), kgo.MaxVersions(kversion.V3_5_0()))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(client.Close)
	return &sweeper{b: b, p: p, client: client, group: groupOn(2, len(p.Brokers)), batch: probe.Batch("v", -1, -1, -1), avoid: -1}
}

// measure reports how long produce and commit take, and the CPU time that broker 0 spends meanwhile.
func (w *sweeper) measure(name string, partitions []topicPartition) {
	began := time.Now()
	before, _ := proc.CPU(w.p.Brokers[0].Pid())
	w.produce(partitions)
	redistest.Eventually(w.b, "a commit", w.commit)
	w.b.ReportMetric(time.Since(began).Seconds(), name+"-s")
	if after, err := proc.CPU(w.p.Brokers[0].Pid()); err == nil {
		w.b.ReportMetric(after-before, name+"-CPU-s")
	}
}

func (w *sweeper) reportMemory() {
	used, _ := strconv.ParseFloat(w.p.Redis.Info("used_memory"), 64)
	w.b.ReportMetric(used/1e6, "redis-MB")
	w.b.ReportMetric(float64(proc.Peak(w.p.Brokers[0].Pid(), time.Millisecond)())/1e6, "broker-MB")
}

// byLeader groups partitions by their leader according to broker 0. Unknown ones go to that broker.
func (w *sweeper) byLeader(partitions []topicPartition) map[int32][]topicPartition {
	leaders, groups := map[topicPartition]int32{}, map[int32][]topicPartition{}
	if resp, err := kmsg.NewPtrMetadataRequest().RequestWith(w.b.Context(), w.client.SeedBrokers()[0]); err == nil {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				leaders[topicPartition{*t.Topic, p.Partition}] = p.Leader
			}
		}
	}
	for _, p := range partitions {
		groups[leaders[p]] = append(groups[leaders[p]], p)
	}
	return groups
}

// produce returns when each partition has accepted a record.
func (w *sweeper) produce(pending []topicPartition) {
	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		failed := make([][]topicPartition, len(w.p.Brokers))
		var sending sync.WaitGroup
		for leader, partitions := range w.byLeader(pending) {
			sending.Go(func() {
				for chunk := range slices.Chunk(partitions, 5000) {
					failed[leader] = append(failed[leader], w.send(leader, chunk)...)
				}
			})
		}
		sending.Wait()
		if pending = slices.Concat(failed...); len(pending) == 0 {
			return
		}
	}
	w.b.Fatalf("%d partitions accept no record", len(pending))
}

// commit reports whether a broker other than the avoided one accepts a commit of the group.
func (w *sweeper) commit() bool {
	for id, broker := range w.client.SeedBrokers() {
		if int32(id) != w.avoid && commits(w.b.Context(), broker, commitRequest(w.group, "t0", 1)) {
			return true
		}
	}
	return false
}

// send sends one request and returns the partitions that failed.
func (w *sweeper) send(leader int32, partitions []topicPartition) (failed []topicPartition) {
	if leader == w.avoid {
		return partitions
	}
	req := kmsg.NewPtrProduceRequest()
	for i, p := range partitions {
		if i == 0 || partitions[i-1].topic != p.topic {
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: p.topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p.partition, Records: w.batch})
	}
	resp, err := req.RequestWith(w.b.Context(), w.client.SeedBrokers()[leader])
	if err != nil {
		return partitions
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				failed = append(failed, topicPartition{t.Topic, p.Partition})
			}
		}
	}
	return failed
}
