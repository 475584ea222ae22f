package production

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/harness"
)

// BenchmarkShards produces and consumes the same records on one to six shards, and reports the cost per record.
func BenchmarkShards(b *testing.B) {
	for _, layout := range []string{"record", "batch"} {
		for _, shards := range []int{1, 2, 3, 6} {
			b.Run(fmt.Sprintf("layout=%s/shards=%d", layout, shards), func(b *testing.B) {
				p := harness.StartProduction(b, harness.Profile{Topology: harness.Cluster, Shards: shards, Replicas: harness.NoReplicas, MaxMemory: "1gb", FileTier: true})
				for _, s := range p.Deployment.Servers() {
					s.Do("CONFIG", "SET", "appendonly", "no") // rewrites depend on a shard's size
				}
				job := &harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: 48, Value: hexValues(1000), Options: []kgo.Opt{kgo.ProducerBatchMaxBytes(64 << 10)}}
				job.Create(b, "storage.layout="+layout)
				before := shardCosts(b, p)
				job.Produce(b, 300e6)
				job.Verify(b)
				b.ReportMetric(0, "ns/op")
				for unit, total := range shardCosts(b, p) {
					b.ReportMetric((total-before[unit])/float64(job.Records), unit+"/record")
				}
			})
		}
	}
}

// shardCosts returns what the broker and all Redis servers have done so far, by unit.
func shardCosts(b *testing.B, p *harness.Production) map[string]float64 {
	must := func(v float64, err error) float64 {
		if err != nil {
			b.Fatal(err)
		}
		return v
	}
	costs := map[string]float64{"broker-µs": 1e6 * must(proc.CPU(p.Brokers[0].Pid()))}
	for _, s := range p.Deployment.Servers() {
		info := func(field string) float64 { return must(strconv.ParseFloat(s.Info(field), 64)) }
		costs["commands"] += info("total_commands_processed")
		costs["redis-µs"] += 1e6 * (info("used_cpu_user") + info("used_cpu_sys"))
	}
	return costs
}
