package console

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/health/layoutadvice"
	"github.com/korvet-io/korvet/test/harness"
)

// createWithAdvice creates a topic, and stores the advice that a broker would at the given rate.
func createWithAdvice(t *testing.T, p *harness.Production, name string, recordsPerSecond int64) {
	topic, err := kadm.NewClient(kafka(t, p)).CreateTopic(t.Context(), 1, 1, nil, name)
	check(t, err)

	advice, err := json.Marshal(layoutadvice.Advice{
		Topic: name, TopicID: [16]byte(topic.ID), TimeMs: time.Now().UnixMilli(),
		RecordsPerSecond: recordsPerSecond, RecordsPerBatch: 900, RecordBytes: 110, RedisCPUPercent: 85,
	})
	check(t, err)
	p.Redis.Do("HSET", "korvet:broker:advice", name, string(advice))
}

func TestTheOverviewShowsOnlyTheBusiestTopicsAdvice(t *testing.T) {
	p, _ := start(t, harness.Profile{FileTier: true})
	createWithAdvice(t, p, "clicks", 20_000)
	createWithAdvice(t, p, "views", 90_000)

	_, page := p.Brokers[0].Get("/")
	onlyBusiest := strings.Contains(page, "alter views") && !strings.Contains(page, "alter clicks")
	if !onlyBusiest || !strings.Contains(page, "lists 1 more") {
		t.Errorf("want the advice for views, and a count of the rest: %s", page)
	}
}

func TestLayoutAdviceIsShownUntilItIsFollowed(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	createWithAdvice(t, p, "clicks", 250_000)

	const reason = "250000 records a second of about 110 bytes as sent, in batches of 900, while Redis was 85% busy"
	a.expect("GET /cluster", 200, reason, "lose the fields key, value and headers")
	if status, page := p.Brokers[0].Get("/"); status != 200 || !strings.Contains(page, reason) {
		t.Errorf("the overview lacks the advice: %d %s", status, page)
	}
	expectDoctor(t, p, reason)
	harness.Command(t, "topics", "alter", "clicks", "--config", "storage.layout=batch", "--bootstrap-server", p.Seeds()[0])
	a.awaitNone("GET /cluster", "layout_advice")
}

func TestLayoutAdviceOmitsTopicsThatTheCallerMayNotSee(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.broker.acl.enabled", "--korvet.broker.allow-everyone-if-no-acl-found",
	}})
	createWithAdvice(t, p, "clicks", 20_000)
	createWithAdvice(t, p, "payroll", 90_000)
	a.await("GET /cluster", "alter payroll")

	harness.Command(t, "acls", "add", "--allow-principal", "User:hr", "--topic", "payroll", "-b", p.Seeds()[0])
	a.awaitNone("GET /cluster", "payroll")
	a.expect("GET /cluster", 200, "alter clicks")
}

func TestABusyRedisBringsLayoutAdvice(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a whole core for Redis")
	}

	// A new topic gets advice after about 15 s. Redis must stay busy until then, and a full one would be idle.
	p, a := start(t, harness.Profile{
		Brokers: 2, FileTier: true, MaxMemory: "0", Args: []string{"--korvet.metrics.max-topics=1"},
	})
	client := kafka(t, p, kgo.DefaultProduceTopic("clicks"), kgo.MaxBufferedRecords(100_000))
	_, err := kadm.NewClient(client).CreateTopics(t.Context(), 2, 1, nil, "first", "clicks")
	check(t, err)
	takeTheOnlySeries(t, p, "first")
	ctx, stop := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		for ctx.Err() == nil {
			client.Produce(ctx, &kgo.Record{Value: []byte("a click")}, nil)
		}
	})
	defer producing.Wait()
	defer stop()
	a.await("GET /cluster", "korvet topics alter clicks --config storage.layout=batch")
	stop()
	expectDoctor(t, p, "korvet topics alter clicks --config storage.layout=batch")
}

// takeTheOnlySeries produces to a topic on both brokers, so that no other topic gets series of its own.
func takeTheOnlySeries(t *testing.T, p *harness.Production, topic string) {
	client := kafka(t, p, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(t, client.ProduceSync(t.Context(), &kgo.Record{Partition: 0}, &kgo.Record{Partition: 1}).FirstErr())
}

func expectDoctor(t *testing.T, p *harness.Production, text string) {
	t.Helper()
	out := harness.Command(t, append([]string{"doctor", "--timeout=1m", "--korvet.http.port=0"}, p.Settings...)...)
	if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
		t.Errorf("doctor does not say %q:\n%s", text, out)
	}
}
