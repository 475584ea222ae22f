package console

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/cut"
	"github.com/korvet-io/korvet/test/harness"
)

// awaitLatest repeats a look-up until it returns a value. Until then, every response must be an outage.
func (a api) awaitLatest(topic, key, value string) {
	a.t.Helper()
	poll := time.Tick(5 * time.Millisecond)
	redistest.Eventually(a.t, key+" has the value "+value, func() bool {
		<-poll
		status, body := a.send("GET /topics/" + topic + "/keys/" + key)
		if status != 503 && !strings.Contains(body, `"value":"`+value+`"`) {
			a.t.Errorf("%s: got %d %s, want the value %s", key, status, body, value)
		}
		return status != 503
	})
}

func TestLookupsOutlastAFullRedisAndReportOutages(t *testing.T) {
	var store *cut.Proxy
	var upstream string
	p, a := start(t, harness.Profile{Args: []string{quickTicks}, S3Proxy: func(address string) string {
		var err error
		upstream = address
		store, err = cut.Start(address, 1)
		check(t, err)
		t.Cleanup(store.Close)
		return store.Addr()
	}})
	client := kafka(t, p)
	a.createTopic("t", 2, compactTable)
	a.createTopic("untiered", 2, compactOnly)
	put(t, client, "untiered", "a=1")
	put(t, client, "t", "a=1", "b=1")
	a.awaitEviction(p, "t", 2)
	put(t, client, "t", "a=2")

	p.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	a.expectLatest("t", "a=2", "b=1", "c")
	a.expectLatest("untiered", "a=1", "c")
	p.Redis.Do("CONFIG", "SET", "maxmemory", harness.RedisMaxMemory)

	closed, err := cut.Start(upstream, 1)
	check(t, err)
	closed.Close()
	store.SetUpstream(closed.Addr())
	store.CutAll()
	a.expect("GET /topics/t/keys/b", 503, "table")
	a.expectLatest("untiered", "a=1")
	store.SetUpstream(upstream)
	a.awaitLatest("t", "b", "1")

	p.Redis.Do("SAVE")
	p.Redis.Shutdown()
	a.expect("GET /topics/t/keys/a", 503, "Redis")
	a.expect(`POST /topics/untiered/keys {"keys":["c"]}`, 503, "Redis")
	p.Redis.Restart()
	a.awaitLatest("t", "a", "2")
	a.awaitLatest("untiered", "a", "1")
}

func TestALookupGivesNoOldValueWhileARewoundRedisIsRepaired(t *testing.T) {
	t.Parallel()
	broker := harness.Start(t, harness.Options{Own: true})
	second := harness.Start(t, harness.Options{Own: true, Redis: broker.Redis, Args: []string{"--korvet.broker.id=7"}})
	a, b := api{t: t, broker: broker}, api{t: t, broker: second}
	a.await("GET /cluster", `"id":7`)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr))
	check(t, err)
	defer client.Close()

	topics := []string{"indexed", "unseen"}
	for _, topic := range topics {
		a.createTopic(topic, 1, compactOnly)
		put(t, client, topic, "a=old")
	}
	earlier := broker.Redis.ReadAOF()
	for _, topic := range topics {
		put(t, client, topic, "a=new")
	}
	a.expectLatest("indexed", "a=new")

	broker.Redis.RestartWithAOF(earlier)
	var lookups sync.WaitGroup
	for _, topic := range topics {
		lookups.Go(func() { a.awaitLatest(topic, "a", "new") })
		lookups.Go(func() { b.awaitLatest(topic, "a", "new") })
	}
	lookups.Wait()
}

func TestALookupNeedsReadAndCountsTowardQuotas(t *testing.T) {
	p, admin := start(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
	}})
	admin.user = "admin"
	alice := api{t, admin.broker, "alice"}
	harness.CreateUser(t, p.Redis, admin.user, password)
	harness.CreateUser(t, p.Redis, alice.user, password)
	admin.await("GET /topics", `"topics"`)
	alice.await("GET /topics", `"topics"`)
	admin.createTopic("t", 1, compactOnly)
	admin.expect(`POST /topics/t/messages {"key":"a","value":"`+strings.Repeat("x", 100_000)+`"}`, 200)

	const grant = `POST /acls {"principal":"User:alice","resource_type":"TOPIC","resource":"t","operations":`
	admin.expect(grant+`["DESCRIBE","WRITE"]}`, 200)
	alice.await("GET /topics", `"topic":"t"`)
	api{t: t, broker: admin.broker}.expect("GET /topics/t/keys/a", 401)
	alice.expect("GET /topics/t/keys/a", 403)
	alice.expect(`POST /topics/t/keys {"keys":["a"]}`, 403)
	alice.expect("GET /topics/absent/keys/a", 403)

	admin.expect(grant+`["READ"]}`, 200)
	alice.await("GET /topics/t/keys/a", `"value":"xxx`)

	admin.expect(`PATCH /quotas?user=alice {"limits":{"consumer_byte_rate":"1KB"}}`, 200)
	alice.await("GET /topics/t/keys/a", `"code":429,"message":"the quota consumer_byte_rate is exceeded`)
	admin.expect("GET /topics/t/keys/a", 200)
}
