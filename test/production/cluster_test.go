package production

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const fleetPartitions = 24

// fleet is a production cluster with a topic "t".
type fleet struct {
	*harness.Production
	t     *testing.T
	ctx   context.Context
	admin *kadm.Client
}

func startFleet(t *testing.T, brokers int) *fleet {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	f := &fleet{Production: harness.StartProduction(t, harness.Profile{Brokers: brokers, FileTier: true}), t: t, ctx: ctx}
	f.admin = kadm.NewClient(f.client())
	f.createTopic()
	return f
}

func (f *fleet) must(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) createTopic() { f.must(f.admin.CreateTopic(f.ctx, fleetPartitions, 1, nil, "t")) }

func (f *fleet) client(opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.Seeds()...), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))...)
	f.must(c, err)
	f.t.Cleanup(c.Close)
	return c
}

// produce writes one record to every partition.
func (f *fleet) produce(c *kgo.Client) {
	var records []*kgo.Record
	for p := range int32(fleetPartitions) {
		records = append(records, &kgo.Record{Partition: p, Value: []byte("v")})
	}
	f.must(nil, c.ProduceSync(f.ctx, records...).FirstErr())
}

// fetchEverywhere asks every broker for every partition, by topic name. It counts the responses with records, and the refusals.
func (f *fleet) fetchEverywhere() (served, refused int) {
	for _, broker := range f.client(kgo.MaxVersions(kversion.V2_8_0())).SeedBrokers() {
		req := kmsg.NewPtrFetchRequest()
		req.Topics = []kmsg.FetchRequestTopic{{Topic: "t"}}
		for p := range int32(fleetPartitions) {
			part := kmsg.NewFetchRequestTopicPartition()
			part.Partition, part.PartitionMaxBytes = p, 1<<20
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, part)
		}
		resp, err := req.RequestWith(f.ctx, broker)
		f.must(resp, err)
		for _, p := range resp.Topics[0].Partitions {
			served += min(len(p.RecordBatches), 1)
			if p.ErrorCode == kerr.NotLeaderForPartition.Code {
				refused++
			}
		}
	}
	return served, refused
}

func (f *fleet) awaitPlacement() {
	redistest.Eventually(f.t, "each partition to be served by one broker", func() bool {
		served, refused := f.fetchEverywhere()
		return served == fleetPartitions && refused == (len(f.Brokers)-1)*fleetPartitions
	})
}

func TestClientsFollowPartitionsToAJoiningBroker(t *testing.T) {
	f := startFleet(t, 2)
	early := f.client(kgo.ConsumeTopics("t"))
	consume := func(records int) {
		for records > 0 {
			fetches := early.PollFetches(f.ctx)
			f.must(nil, fetches.Err())
			records -= fetches.NumRecords()
		}
		if records < 0 {
			t.Errorf("read %d records too many", -records)
		}
	}
	f.produce(early)
	consume(fleetPartitions)
	f.AddBroker()
	f.awaitPlacement()
	f.produce(f.client())
	f.produce(early)
	consume(2 * fleetPartitions)
}

func TestRecreatedTopicServesNoOldRecords(t *testing.T) {
	f := startFleet(t, 3)
	f.produce(f.client())
	f.awaitPlacement()
	f.must(f.admin.DeleteTopic(f.ctx, "t"))
	f.createTopic()
	if served, _ := f.fetchEverywhere(); served != 0 {
		t.Errorf("%d partitions served records of the deleted topic", served)
	}
	f.produce(f.client())
}

func TestLagMetricLeavesOutDeletedRecords(t *testing.T) {
	f := startFleet(t, 2)
	c := f.client()
	for range 5 {
		f.produce(c)
	}
	f.awaitPlacement()
	at := func(offset int64) (offsets kadm.Offsets) {
		for p := range int32(fleetPartitions) {
			offsets.AddOffset("t", p, offset, -1)
		}
		return offsets
	}
	f.must(nil, f.admin.CommitAllOffsets(f.ctx, "g", at(1)))
	f.must(f.admin.DeleteRecords(f.ctx, at(3)))
	redistest.Eventually(t, "a lag of 2 in every partition", func() bool {
		return f.Brokers[0].Metric("korvet_group_lag")+f.Brokers[1].Metric("korvet_group_lag") == 2*fleetPartitions
	})
}

func TestBatchOf100000RecordsIsStored(t *testing.T) {
	const records = 100_000
	f := startFleet(t, 1)
	values := make([][]byte, records)
	for i := range values {
		values[i] = fmt.Appendf(nil, "%08d", i)
	}

	f.must(nil, harness.ProduceBatch(t, f.Seeds()[0], "t", harness.Batch(batch.Zstd, values...)))
	ends, err := f.admin.ListEndOffsets(f.ctx, "t")
	if err != nil || ends["t"][0].Offset != records {
		t.Errorf("the log ends at %d, %v", ends["t"][0].Offset, err)
	}
}
