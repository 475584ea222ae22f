package production

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestThrottledClientsOutliveAnOutageOfTheACLs(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several processes")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true, Args: []string{
		"--korvet.broker.acl.enabled=true", "--korvet.broker.allow-everyone-if-no-acl-found=true",
	}})
	harness.Command(t, "acls", "add", "--bootstrap-server", p.Seeds()[0], "--allow-principal", "User:ANONYMOUS", "--topic", "orders")
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(p.Seeds()...))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if altered, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user"}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 500e3}, {Key: "consumer_byte_rate", Value: 500e3}},
	}}); err != nil || altered[0].Err != nil {
		t.Fatalf("set quotas: %+v, %v", altered, err)
	}
	value := make([]byte, 1000)
	job := &harness.Job{
		Seeds: p.Seeds(), Topic: "orders", Partitions: 4, Value: func(int) []byte { return value },
		Options: []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())},
	}
	job.Create(t)

	p.Redis.Pause()
	redistest.Eventually(t, "the ACLs are stale", func() bool {
		_, ready := p.Brokers[0].Get("/readyz")
		return ready != "ok\n"
	})
	resume := time.AfterFunc(time.Second, p.Redis.Resume) // the producer starts during the outage
	defer resume.Stop()
	job.Produce(t, 4e6)
	job.Verify(t)

	sum := func(metric string) float64 { return p.Brokers[0].Metric(metric) + p.Brokers[1].Metric(metric) }
	if denied, throttled := sum("korvet_authorization_denied_total"), sum("korvet_quota_throttle_seconds_total"); denied > 0 || throttled == 0 {
		t.Errorf("%v denials and %v s of throttling, want only throttling", denied, throttled)
	}
}
