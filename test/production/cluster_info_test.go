package production

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/health/clusterinfo"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/harness"
)

func TestClusterInfoAgreesWithBrokersAndRedis(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true, Topology: harness.Cluster, Replicas: harness.NoReplicas})
	f := &fleet{Production: p, t: t, ctx: t.Context()}
	f.admin = kadm.NewClient(f.client())
	f.createTopic()
	args := append([]string{"cluster", "info"}, p.Settings...)
	var info clusterinfo.Info
	read := func() error {
		time.Sleep(200 * time.Millisecond) // each poll starts a process
		out, err := exec.Command(harness.Binary(t), append(args, "--json")...).Output()
		f.must(nil, json.Unmarshal(out, &info))
		return err
	}
	redistest.Eventually(t, "two workers with 32 buckets each", func() bool {
		return read() == nil && len(info.Workers) == 2 && !slices.ContainsFunc(info.Workers, func(w clusterinfo.Worker) bool { return !w.Live || w.Buckets != 32 })
	})
	want, err := f.admin.Metadata(f.ctx, "t")
	f.must(want, err)
	topic := info.Topics[len(info.Topics)-1]
	if info.ClusterID != want.Cluster || len(topic.Partitions) != fleetPartitions || len(info.Shards) != 3 || info.Shards[0].MaxBytes != 256<<20 {
		t.Fatalf("cluster %s is described as %+v", want.Cluster, info)
	}
	text := strings.Join(strings.Fields(harness.Command(t, append(args, "--partitions")...)), " ")
	for _, got := range topic.Partitions {
		leader, shard := want.Topics["t"].Partitions[got.Partition].Leader, p.Deployment.Primary(redisstream.StreamKey("korvet", "t", got.Partition)).Announced()
		if got.Leader != leader || got.Shard != shard || !strings.Contains(text, fmt.Sprintf("t %d %d %s", got.Partition, leader, shard)) {
			t.Errorf("got %+v, want leader %d and shard %s; text: %s", got, leader, shard, text)
		}
	}

	p.Brokers[1].Kill9()
	redistest.Eventually(t, "broker 1 to be down", func() bool { return read() == nil && info.Brokers[0].Live && !info.Brokers[1].Live })
	text = harness.Command(t, args...)
	if t.Log(text); !strings.Contains(text, "0:24\n") || !strings.Contains(text, p.Brokers[1].Addr+"  down") {
		t.Error("broker 0 is not shown as the only leader")
	}

	p.Redis.Kill()
	err = read()
	for _, shard := range info.Shards {
		if err == nil || shard.Reachable == (shard.Address == p.Redis.Announced()) {
			t.Errorf("after %s was killed: %+v, %v", p.Redis.Announced(), shard, err)
		}
	}
}
