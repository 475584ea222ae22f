package replicated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func newClient(t *testing.T, seeds []string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// onPrimary sends one command to the primary's Redis.
func onPrimary(t *testing.T, p *harness.Peers, command ...string) (reply string, _ error) {
	c, err := p.Cluster().DialPrimary(limited(t))
	if err != nil {
		return "", err
	}
	defer c.Close()
	replies, err := redisconn.NewSession(c, c).Call(limited(t), waitLimit, command)
	if err != nil {
		return "", err
	}
	return replies[0].Text(), replies[0].Err()
}

func TestMinInsyncReplicasCountsMachines(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	client := newClient(t, p.Seeds(), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	for _, minimum := range []string{"2", "3"} {
		_, err := kadm.NewClient(client).CreateTopic(limited(t), 1, 3, map[string]*string{"min.insync.replicas": &minimum}, "min-"+minimum)
		must(t, err)
	}
	produce := func(topic string) error {
		return client.ProduceSync(limited(t), &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr()
	}
	eventually(t, func() error { return produce("min-3") })
	end := stop(p.Machines[(p.Primary().ID+1)%3])
	eventually(t, func() error { return produce("min-2") })
	eventually(t, func() error {
		err := produce("min-3")
		if err == nil {
			t.Fatal("two machines acknowledged a write that needs three")
		}
		if !errors.Is(err, kerr.NotEnoughReplicas) {
			return fmt.Errorf("got %w, want NOT_ENOUGH_REPLICAS", err)
		}
		return nil
	})
	end()
	eventually(t, func() error { return produce("min-3") })
}

func TestAnACLOutlastsThePrimaryThatStoredIt(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3, "--korvet.broker.acl.enabled=true", "--korvet.broker.allow-everyone-if-no-acl-found=true")
	primary := p.Primary()
	admin := kadm.NewClient(newClient(t, p.Seeds()))
	_, err := admin.CreateTopics(limited(t), 1, 3, nil, "open", "closed")
	must(t, err)
	denial := kadm.NewACLs().Topics("closed").ResourcePatternType(kadm.ACLPatternLiteral).
		Deny("User:ANONYMOUS").DenyHosts("*").Operations(kadm.OpAll)
	created, err := admin.CreateACLs(limited(t), denial)
	must(t, err)
	must(t, created[0].Err)

	end := loseDisk(primary)
	p.Await("another primary", func(s peers.Status) bool { return s.Problem == "" && s.Primary != primary.ID })
	end()
	requireNoLoss(t, p)
	for _, seed := range p.Seeds() {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = []kmsg.MetadataRequestTopic{{Topic: new("open")}, {Topic: new("closed")}}
		response, err := request.RequestWith(limited(t), newClient(t, []string{seed}).SeedBrokers()[0])
		must(t, err)
		codes := map[string]int16{}
		for _, topic := range response.Topics {
			codes[*topic.Topic] = topic.ErrorCode
		}
		want := map[string]int16{"open": 0, "closed": kerr.TopicAuthorizationFailed.Code}
		if !maps.Equal(codes, want) {
			t.Errorf("%s answers with the error codes %v, want %v", seed, codes, want)
		}
	}
}

// The election's own writes, and the copy to a new disk, must work while Redis refuses all others.
func TestAFullRedisFailsOverAndIsCopied(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3, "--korvet.redis.child-maxmemory=16MB")
	run := startTraffic(t, p.Seeds(), "events").finish()
	// Unlike a producer, this is not throttled below the limit.
	eventually(t, func() error {
		_, err := onPrimary(t, p, "SETRANGE", "filler", "20000000", "x")
		return err
	})
	if _, err := onPrimary(t, p, "SET", "more", "x"); err == nil || !strings.Contains(err.Error(), "OOM") {
		t.Fatalf("writing to the full Redis: %v, want OOM", err)
	}
	old := p.Primary()
	end := loseDisk(old)
	p.Await("another primary", func(s peers.Status) bool { return s.Problem == "" && s.Primary != old.ID })
	end()
	p.Await("the new disk to be in sync", func(s peers.Status) bool { return s.Tolerates == 1 })
	_, err := onPrimary(t, p, "DEL", "filler")
	must(t, err)
	requireNoLoss(t, p)
	recheck(t, p.Seeds(), "events", run)
}

func TestTablesAreRecoveredAfterRedisWasFlushed(t *testing.T) {
	slow(t)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	p := harness.StartPeers(t, 3, tier, "--korvet.storage.worker.tick-interval=500ms")
	client := newClient(t, p.Seeds())
	configs := map[string]*string{"remote.storage.enable": new("true"), "segment.ms": new("1000")}
	_, err := kadm.NewClient(client).CreateTopic(limited(t), 1, 3, configs, "events")
	must(t, err)
	must(t, client.ProduceSync(limited(t), &kgo.Record{Topic: "events", Value: []byte("kept")}).FirstErr())
	eventually(t, func() error {
		tiered, err := onPrimary(t, p, "HGET", "korvet:storage:segments:{korvet:storage:local:events:0}", "tiered")
		if tiered != "1" {
			return fmt.Errorf("the table ends at %q: %v", tiered, err)
		}
		return nil
	})

	_, err = onPrimary(t, p, "FLUSHALL")
	must(t, err)
	for _, m := range p.Machines {
		awaitRefusal(t, m, "korvet recover")
	}
	harness.Command(t, append([]string{"recover", tier}, p.Settings...)...)
	eventually(t, func() error {
		reader := newClient(t, p.Seeds(), kgo.ConsumeTopics("events"))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		records := reader.PollFetches(ctx).Records()
		if len(records) != 1 || string(records[0].Value) != "kept" {
			return fmt.Errorf("read %d records, want the one that was copied", len(records))
		}
		return nil
	})
	p.AwaitHealthy()
}

func TestWaitAOFOutlastsAFailover(t *testing.T) {
	slow(t)
	if strings.Contains(redistest.Start(t).Text("WAITAOF", "0", "0", "1"), "unknown command") {
		t.Skip("needs Redis 7.2: `.ci/run full` repeats this test on a newer server")
	}
	p := harness.StartPeers(t, 3, "--korvet.redis.wait-aof=true")
	tr := startTraffic(t, p.Seeds(), "events")
	end := reboot(p.Primary())
	tr.awaitProgress()
	end()
	requireNoLoss(t, p)
	tr.finish()
}

func TestANewClusterStartsWithItsDeclaredTables(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3, "--korvet.declared-topics=orders:6:json", "--korvet.storage.remote.path=file://"+t.TempDir())
	for _, m := range p.Machines {
		_, table := m.Get("/iceberg/v1/namespaces/korvet/tables/orders")
		if !strings.Contains(table, "metadata-location") {
			t.Errorf("the catalog of machine %d answers %s", m.ID, table)
		}
	}

	must(t, newClient(t, p.Seeds()).ProduceSync(limited(t), &kgo.Record{Topic: "orders", Value: []byte("{}")}).FirstErr())
}
