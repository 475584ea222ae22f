package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	coldSettings = "remote.storage.enable=true segment.bytes=1048576 local.retention.ms=1" +
		" remote.storage.iceberg.target.lag.ms=2000"
	secondTicks = "--korvet.storage.worker.tick-interval=1s"
)

var layouts = []string{"record", "batch", "shared"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must unwraps the results of a call, as in must(f())(t).
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}

// layoutJobs creates two tiered topics in each layout. The records of cold-* leave Redis at once; hot-* keeps them.
func layoutJobs(t *testing.T, seeds ...string) (jobs []*harness.Job, cold []string) {
	for _, layout := range layouts {
		for prefix, settings := range map[string]string{"hot-": "remote.storage.enable=true", "cold-": coldSettings} {
			job := &harness.Job{Seeds: seeds, Topic: prefix + layout, Partitions: 3, Value: order}
			job.Create(t, strings.Fields(settings+" remote.storage.iceberg.value.format=json storage.layout="+layout)...)
			jobs = append(jobs, job)
		}
		cold = append(cold, "cold-"+layout)
	}
	return jobs, cold
}

func TestFormat2OpensWhole(t *testing.T) {
	old, tier := oldRelease(t, harness.Format2), "--korvet.storage.remote.path=file://"+t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, Binary: old, Args: []string{
		tier, secondTicks, "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:ANONYMOUS",
	}})
	admin := kadm.NewClient(connect(t, b.Addr))
	jobs, cold := layoutJobs(t, b.Addr)
	for _, job := range jobs {
		job.Produce(t, 2e6)
	}
	awaitCold(t, admin, 1, cold...)
	writeClusterState(t, admin)
	before := describeClusterState(t, admin)

	// In every layout: one committed transaction, one aborted, and one that stays open through the upgrade.
	producer := connect(t, b.Addr, kgo.TransactionalID("ledger"), kgo.AlwaysRetryEOF())
	var ledgers []string
	for _, layout := range layouts {
		job := &harness.Job{Seeds: []string{b.Addr}, Topic: "ledger-" + layout, Partitions: 1}
		job.Create(t, "remote.storage.enable=true", "storage.layout="+layout)
		ledgers = append(ledgers, job.Topic)
	}
	begin := func(value string) {
		check(t, producer.BeginTransaction())
		for _, topic := range ledgers {
			must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).First())(t)
		}
	}
	end := func(how kgo.TransactionEndTry) { check(t, producer.EndTransaction(t.Context(), how)) }
	begin("committed")
	end(kgo.TryCommit)
	begin("aborted")
	end(kgo.TryAbort)
	begin("open")

	b.Kill9()
	b.Upgrade()
	requireFormat(t, "8", b.Redis)

	end(kgo.TryCommit)
	for _, topic := range ledgers {
		if got, want := readCommitted(t, b.Addr, topic, "open"), []string{"committed", "open"}; !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", topic, got, want)
		}
	}
	if after := describeClusterState(t, admin); after != before {
		t.Errorf("after the upgrade:\n%s\nbefore:\n%s", after, before)
	}
	oldEnd := int64(jobs[0].Records / jobs[0].Partitions)
	for _, job := range jobs {
		job.Verify(t)
		job.Produce(t, 2e6)
	}
	awaitCold(t, admin, oldEnd+2, cold...)
	b.Restart() // empties the tail cache
	for _, job := range jobs {
		job.Verify(t)
	}
	for _, topic := range cold {
		harness.Command(t, "tables", "verify", topic, tier, "--korvet.redis.uri="+b.Redis.URI())
	}
}

// writeClusterState stores a commit, a dynamic default, an ACL, a quota and a user.
func writeClusterState(t *testing.T, admin *kadm.Client) {
	ctx := t.Context()
	commit := kadm.Offset{Topic: "cold-batch", At: 42, LeaderEpoch: -1, Metadata: "note"}
	check(t, admin.CommitAllOffsets(ctx, "billing", kadm.Offsets{commit.Topic: {0: commit}}))
	must(admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("123456789")}}))(t)
	acl := kadm.NewACLs().Allow("User:alice").AllowHosts().Topics("orders").Operations(kadm.OpRead)
	must(admin.CreateACLs(ctx, acl.ResourcePatternType(kadm.ACLPatternLiteral)))(t)
	must(admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("reports")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 7654321}},
	}}))(t)
	user := kadm.UpsertSCRAM{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
	must(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user}))(t)
}

// describeClusterState reads what writeClusterState stored, and fails if a part is missing.
func describeClusterState(t *testing.T, admin *kadm.Client) string {
	ctx := t.Context()
	anyACL := kadm.NewACLs().AnyResource().Allow().AllowHosts().Operations().ResourcePatternType(kadm.ACLPatternAny)
	text := fmt.Sprintln(
		must(admin.FetchOffsets(ctx, "billing"))(t),
		must(admin.DescribeACLs(ctx, anyACL))(t)[0].Described,
		must(admin.DescribeClientQuotas(ctx, false, nil))(t),
		must(admin.DescribeUserSCRAMs(ctx))(t),
	)
	for _, c := range must(admin.DescribeTopicConfigs(ctx, "hot-record"))(t)[0].Configs {
		// The releases report pinned settings as the topic's own, so only their values are compared.
		pinned := c.Key == "storage.compression.type" || c.Key == "remote.storage.iceberg.target.lag.ms"
		if pinned || c.Key == "retention.ms" || c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
			text += fmt.Sprintln(c.Key, c.MaybeValue())
		}
	}
	for _, want := range []string{"note", "User:alice", "reports", "bob", "retention.ms 123456789"} {
		if !strings.Contains(text, want) {
			t.Fatalf("%q is missing from:\n%s", want, text)
		}
	}
	return text
}

// readCommitted returns a topic's committed values up to last.
func readCommitted(t *testing.T, addr, topic, last string) (values []string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client := connect(t, addr, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for !slices.Contains(values, last) {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			values = append(values, string(r.Value))
		}
	}
	return values
}
