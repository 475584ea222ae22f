package production

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

// ledger runs transactions that write their name to every partition of a fleet's topic, and records the known outcomes.
type ledger struct {
	*fleet
	options  []kgo.Opt
	outcomes sync.Map    // name → whether it was committed
	watchdog *time.Timer // cancels the fleet's context after ledgerStall
}

// ledgerStall is how long a ledger may go without meeting a condition that it awaits.
const ledgerStall = 2 * time.Minute

func startLedger(t *testing.T, profile harness.Profile) *ledger {
	if testing.Short() {
		t.Skip("starts three brokers")
	}
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	profile.Brokers, profile.FileTier = 3, true
	return &ledger{
		fleet:    &fleet{Production: harness.StartProduction(t, profile), t: t, ctx: ctx},
		watchdog: time.AfterFunc(ledgerStall, cancel),
	}
}

func (l *ledger) connect(layout string, options ...kgo.Opt) {
	// By default, the client waits 20 s for a frozen broker.
	l.options = append(options, kgo.ProduceRequestTimeout(2*time.Second), kgo.RequestTimeoutOverhead(4*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	l.admin = kadm.NewClient(l.client(l.options...))
	for _, b := range l.client(l.options...).SeedBrokers() {
		l.await("a login on every broker", func() bool {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(l.ctx, b)
			return err == nil && len(resp.Brokers) == len(l.Brokers)
		})
	}
	l.must(l.admin.CreateTopic(l.ctx, fleetPartitions, 1, map[string]*string{"storage.layout": &layout}, "t"))
}

func (l *ledger) await(what string, condition func() bool) {
	l.t.Helper()
	for ; !condition(); time.Sleep(20 * time.Millisecond) {
		if l.ctx.Err() != nil {
			l.t.Fatalf("timed out waiting for %s", what)
		}
	}
	l.watchdog.Reset(ledgerStall)
}

func (l *ledger) producer(id string, options ...kgo.Opt) *kgo.Client {
	return l.client(slices.Concat(l.options, options, []kgo.Opt{kgo.TransactionalID(id)})...)
}

func (l *ledger) begin(c *kgo.Client, name string) error {
	l.outcomes.Store(name, false)
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for p := range int32(fleetPartitions) {
		records = append(records, &kgo.Record{Partition: p, Value: []byte(name)})
	}
	return c.ProduceSync(l.ctx, records...).FirstErr()
}

func (l *ledger) end(c *kgo.Client, name string, commit bool) error {
	err := c.EndTransaction(l.ctx, kgo.TransactionEndTry(commit))
	if l.outcomes.Store(name, commit); commit && err != nil {
		l.outcomes.Delete(name)
	}
	return err
}

func (l *ledger) transact(c *kgo.Client, name string, commit bool) error {
	if err := l.begin(c, name); err != nil {
		return err
	}
	return l.end(c, name, commit)
}

// underLoad injects faults while a producer of each protocol version commits and aborts. Both must go on after each fault.
func (l *ledger) underLoad(faults ...func()) {
	var running sync.WaitGroup
	var stop atomic.Bool
	defer running.Wait()
	defer stop.Store(true)
	var ended [2]atomic.Int64
	for i, options := range [][]kgo.Opt{{kgo.MaxVersions(kversion.V3_6_0())}, nil} {
		running.Go(func() {
			id := fmt.Sprint("version-", i+1)
			for n, c := 0, l.producer(id, options...); !stop.Load() && l.ctx.Err() == nil; n++ {
				if err := l.transact(c, fmt.Sprint(id, "/", n), n%3 > 0); err != nil {
					l.t.Logf("%s restarts: %v", id, err)
					c = l.producer(id, options...)
				} else {
					ended[i].Add(1)
				}
			}
		})
	}
	for i, fault := range append([]func(){func() {}}, faults...) {
		fault()
		began, first, second := time.Now(), ended[0].Load(), ended[1].Load()
		l.await(fmt.Sprint("transactions after fault ", i), func() bool { return ended[0].Load() > first+5 && ended[1].Load() > second+5 })
		l.t.Logf("transactions resumed %v after fault %d", time.Since(began), i)
	}
}

func (l *ledger) coordinator(id string) *harness.Broker {
	found := l.admin.FindTxnCoordinators(l.ctx, id)[id]
	l.must(nil, found.Err)
	return l.Brokers[found.NodeID]
}

// verify reads up to a final transaction, which a hanging one would hide.
func (l *ledger) verify() {
	l.must(nil, l.transact(l.producer("final"), "final", true))
	consumer := l.client(append([]kgo.Opt{kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())}, l.options...)...)
	seen := map[string]int{}
	for seen["final"] < fleetPartitions {
		fetches := consumer.PollFetches(l.ctx)
		l.must(nil, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)]++ })
	}
	for name, n := range seen {
		if n != fleetPartitions {
			l.t.Errorf("transaction %s has %d of %d records", name, n, fleetPartitions)
		}
	}
	for name, committed := range l.outcomes.Range {
		if n := seen[name.(string)]; committed != (n > 0) {
			l.t.Errorf("transaction %s: committed is %t, but %d records are visible", name, committed, n)
		}
	}
}

func TestTransactionsSurviveKilledAndFrozenBrokers(t *testing.T) {
	l := startLedger(t, harness.Profile{})
	l.connect("record")
	var victim *harness.Broker
	l.underLoad(
		func() {
			l.must(nil, l.begin(l.producer("abandoned", kgo.TransactionTimeout(15*time.Second)), "abandoned"))
			victim = l.coordinator("abandoned")
			victim.Kill9()
		},
		func() { victim.Restart() },
		func() { victim = l.coordinator("version-1"); victim.Kill9(); victim.Restart() },
		func() { victim = l.coordinator("version-2"); victim.Pause() },
		func() { victim.Resume() },
	)
	l.verify()
}

func TestTransactionsSurviveAFailoverOfTheCoordinatorsShard(t *testing.T) {
	l := startLedger(t, harness.Profile{Topology: harness.Cluster})
	l.connect("batch")
	l.underLoad(func() {
		old := l.Deployment.Primary("{txn}")
		old.Kill()
		l.Deployment.Primary("{txn}")
		old.Restart() // writes need a replica
	})
	l.verify()
}

func TestTransactionsEndOnAFullRedisBehindTLSAndACLs(t *testing.T) {
	ca := securitytest.NewCA(t)
	l := startLedger(t, harness.Profile{Args: append(harness.TLSSettings(ca),
		"--korvet.broker.sasl.enabled=true", "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:admin")})
	harness.CreateUser(t, l.Redis, "admin", "a long secret")
	options := []kgo.Opt{kgo.DialTLSConfig(ca.ClientConfig()), kgo.SASL(scram.Auth{User: "admin", Pass: "a long secret"}.AsSha256Mechanism())}
	l.connect("shared", options...)
	kept, dropped := l.producer("kept"), l.producer("dropped")
	l.must(nil, l.begin(kept, "kept"))
	l.must(nil, l.begin(dropped, "dropped"))
	l.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	l.coordinator("kept").Stop()
	l.must(nil, l.end(kept, "kept", true))
	l.must(nil, l.end(dropped, "dropped", false))
	l.await("all markers", func() bool {
		stable, _ := l.admin.ListCommittedOffsets(l.ctx, "t")
		var sum int64
		stable.Each(func(o kadm.ListedOffset) { sum += o.Offset })
		return sum == 4*fleetPartitions
	})
	l.Redis.Do("CONFIG", "SET", "maxmemory", harness.RedisMaxMemory)
	l.verify()
}
