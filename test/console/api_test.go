package console

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// numbered returns records whose key is their number, dealt to the partitions in turn, a millisecond apart from base.
func numbered(topic string, n, partitions int, base time.Time) (records []*kgo.Record) {
	for i := range n {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: int32(i % partitions), Timestamp: base.Add(time.Duration(i) * time.Millisecond),
			Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, `{"n":%d}`, i), Headers: []kgo.RecordHeader{{Key: "twice", Value: fmt.Append(nil, 2*i)}},
		})
	}
	return records
}

func TestOneBrokerServesASecuredClusterWithTheCallersRights(t *testing.T) {
	p, anonymous := start(t, harness.Profile{Brokers: 3, FileTier: true, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
	}})
	admin, alice := api{t, p.Brokers[0], "admin"}, api{t, p.Brokers[1], "alice"}
	harness.CreateUser(t, p.Redis, admin.user, password)
	harness.CreateUser(t, p.Redis, alice.user, password)
	anonymous.expect("GET /topics", 401)
	admin.await("GET /cluster", `"id":2`)
	admin.expect(`POST /topics {"topic":"orders","partitions":12}`, 200)
	admin.expect(`POST /topics {"topic":"private","configs":{"remote.storage.enable":"true"}}`, 200)
	for i := range 12 {
		admin.expect(fmt.Sprintf(`POST /topics/orders/messages {"partition":%d,"key":"%[1]d"}`, i), 200, `"offset":0`)
		admin.expect(fmt.Sprintf(`POST /groups/g%d/reset {"topic":"orders","strategy":"to-earliest","execute":true}`, i), 200)
	}
	if body := admin.expect("GET /groups", 200, `"coordinator_id":1`, `"coordinator_id":2`); strings.Count(body, `"lag":12`) != 12 {
		t.Errorf("want 12 groups with a lag of 12: %s", body)
	}
	admin.await("GET /tables", `"table":"private"`)

	client := kadm.NewClient(kafka(t, p, kgo.SASL(scram.Auth{User: admin.user, Pass: password}.AsSha256Mechanism())))
	grant := kadm.NewACLs().Allow("User:alice").AllowHosts("127.0.0.1").
		Topics("orders").Groups("g3").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	_, err := client.CreateACLs(t.Context(), grant)
	check(t, err)
	alice.await("GET /topics", `"total":1}`)
	alice.expect("GET /groups", 200, `"g3"`, `"total":1}`)
	alice.expect("GET /topics/orders/groups", 200, `"g3"`, `"lag":12`, `"total":1}`)
	admin.expect("GET /topics/private/groups", 200, `"total":0}`)
	alice.expect("GET /tables", 200, `"total":0`)
	if body := alice.expect("GET /topics/orders", 200, `"offsets":12`); strings.Contains(body, "policy") {
		t.Errorf("settings are shown without DESCRIBE_CONFIGS: %s", body)
	}
	alice.expectKeys("orders", "", "0 1 2 3 4 5 6 7 8 9 10 11")
	for _, request := range []string{
		"GET /cluster", "GET /topics/private", "GET /topics/missing", "GET /topics/private/messages", "GET /tables/private",
		"GET /tables/private/rows", "GET /topics/private/schemas", `PATCH /topics/orders {"table":"json"}`,
		"GET /topics/orders/settings", `POST /topics {"topic":"new"}`, `PATCH /topics/orders {"partitions":20}`,
		`PATCH /topics/orders {"configs":{"retention.ms":"1"}}`, "DELETE /topics/orders", "POST /topics/orders/messages {}",
		"GET /topics/private/groups", "GET /topics/private/messages/0/0", "POST /topics/private/messages/read {}",
		`POST /settings/preview {"topic":"orders","configs":{}}`,
		"GET /groups/g4", "DELETE /groups/g3", `POST /groups/g4/reset {"strategy":"to-latest","execute":true}`,
	} {
		alice.expect(request, 403)
	}

	describeOnly := kadm.NewACLs().Allow("User:alice").AllowHosts("127.0.0.1").
		Topics("private").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
	_, err = client.CreateACLs(t.Context(), describeOnly)
	check(t, err)
	alice.await("GET /topics", `"total":2}`)
	alice.expect("GET /tables/private/rows", 403)

	b := openBrowser(t, alice.broker)
	b.visit("/topics/orders/messages")
	b.submit("#login", "user", "alice", "password", "guess")
	b.see("#login .error", "password is wrong")
	b.submit("#login", "password", password)
	b.see("aside", "Logged in as alice")
	b.see("#status", "12 shown")
	if b.MustHas("[data-open], [href$=settings]") {
		t.Error("the page offers actions that the user may not perform")
	}
	b.visit("/")
	b.click("td a", "orders") // the overview is forbidden, so the console starts with the topics
	b.click(".tabs a", "Messages")
	b.click("button", "Live tail")
	b.see("#status", "Live")
	_, err = client.DeleteACLs(t.Context(), grant)
	check(t, err)
	b.see("#failure", "uthorization failed")
	_, err = client.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: alice.user, Mechanism: kadm.ScramSha256}}, nil)
	check(t, err)
	_, err = client.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: alice.user, Mechanism: kadm.ScramSha512}}, nil)
	check(t, err)
	alice.await("GET /topics", `"code":401`)
	b.visit("/topics")
	b.see("#login", "Log in")

	awaitThroughput(admin, kafka(t, p, kgo.SASL(scram.Auth{User: admin.user, Pass: password}.AsSha256Mechanism())))
	p.Brokers[2].Kill9()
	admin.expect("GET /groups", 200, `"coordinator_id":1`)
	admin.expect("GET /topics/orders", 200, `"offsets":12`)
	admin.await("GET /topics/orders/messages", `"matched":12`)
}

// awaitThroughput spreads 240 records over all brokers. It sends them again if a slow machine has missed the window in
// which all of them count.
func awaitThroughput(a api, client *kgo.Client) {
	a.expect(`POST /topics {"topic":"traffic","partitions":24}`, 200)
	var sent time.Time
	poll := time.Tick(200 * time.Millisecond)
	redistest.Eventually(a.t, "the throughput of all brokers", func() bool {
		<-poll
		if time.Since(sent) > 13*time.Second {
			check(a.t, client.ProduceSync(a.t.Context(), numbered("traffic", 240, 24, time.Now())...).FirstErr())
			sent = time.Now()
		}
		_, body := a.send("GET /topics?sort=-in&page_size=1")
		return strings.Contains(body, `"topic":"traffic"`) && strings.Contains(body, `"records_per_second":24,`)
	})
}

func TestRecordsAreFoundInEveryTier(t *testing.T) {
	p, a := start(t, harness.Profile{Args: []string{"--korvet.storage.worker.tick-interval=500ms"}}) // local retention runs once a tick
	a.expect(`POST /topics {"topic":"redis","partitions":3}`, 200)
	a.expect(`POST /topics {"topic":"l0","partitions":3,"configs":{"storage.layout":"shared"}}`, 200)
	a.expect(`POST /topics {"topic":"table","partitions":3,"configs":{"remote.storage.enable":"true",
		"remote.storage.iceberg.target.lag.ms":"1000","local.retention.ms":"1"}}`, 200)
	client, base := kafka(t, p), time.Now().Add(-time.Minute)
	for _, tier := range []string{"redis", "l0", "table"} {
		check(t, client.ProduceSync(t.Context(), numbered(tier, 300, 3, base)...).FirstErr())
		a.await("GET /topics/"+tier, `"`+tier+`":{"ranges":[{"start":0,"end":100}]`)
		if tier != "redis" {
			a.await("GET /topics/"+tier, `"redis":{"bytes"`)
		}
		newest := a.expectKeys(tier, "limit=4", "296 297 298 299")
		a.expectKeys(tier, "limit=2&from=newest&at="+newest.Older, "294 295")
		a.expectKeys(tier, "from=offset&at=10&partition=1&limit=2", "31 34")
		a.expectKeys(tier, "from=offset&at=1000", "")
		a.expectKeys(tier, fmt.Sprint("limit=3&from=time&at=", base.UnixMilli()+100), "100 101 102")
		a.expectKeys(tier, "key=99&value=:1", "199")
		a.expectKeys(tier, "header=twice=500", "250")
		first := a.expectKeys(tier, "from=beginning&limit=4", "0 1 2 3")
		a.expectKeys(tier, "limit=3&from=cursor&at="+first.Cursor, "4 5 6")
	}
	a.await("GET /tables/table", `"rows":300`)
	if rows := a.expect("GET /tables/table/rows?limit=3", 200, `{"text":"99"}`); strings.Count(rows, "cells") != 3 {
		t.Errorf("want 3 rows: %s", rows)
	}
	supersededRowsAreHidden(a, client)
}

// supersededRowsAreHidden replaces the last row of a file, which then has a position delete.
func supersededRowsAreHidden(a api, client *kgo.Client) {
	a.expect(`POST /topics {"topic":"latest","table":"json","configs":{"cleanup.policy":"compact",
		"remote.storage.iceberg.target.lag.ms":"1000"}}`, 200)
	check(a.t, client.ProduceSync(a.t.Context(), numbered("latest", 50, 1, time.Now())...).FirstErr())
	a.await("GET /tables/latest", `"table_lag":0,`)
	a.expect("GET /tables/latest/rows?limit=1", 200, `{\"n\":49}`)
	a.expect(`POST /topics/latest/messages {"key":"49","value":"{\"n\":700}"}`, 200)
	a.await("GET /tables/latest", `"table_lag":0,`)
	a.expect("GET /tables/latest/rows?limit=1", 200, `{"text":"49"},{"text":"700"}`)
	a.expect("GET /tables/latest/rows?limit=2", 200, `{"text":"48"},{"text":"48"}`)
}

func TestSearchIsBoundedAndContinues(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"many","partitions":4,"configs":{"storage.layout":"batch"}}`, 200)
	client := kafka(t, p, kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	check(t, client.ProduceSync(t.Context(), numbered("many", 280_000, 4, time.Now().Add(-time.Hour))...).FirstErr())
	first := a.expectKeys("many", "key=279999&from=beginning", "")
	second := a.expectKeys("many", "key=279999&from=cursor&at="+first.Cursor, "279999")
	if first.Scanned != 200_000 || first.AtEnd || second.Scanned != 80_000 || !second.AtEnd {
		t.Errorf("reads %+v and %+v", first, second)
	}
	first = a.expectKeys("many", "value=:7}", "")
	if second = a.expectKeys("many", "value=:7}&from=newest&at="+first.Older, "7"); first.Scanned != 200_000 || !second.AtEnd {
		t.Errorf("backward reads %+v and %+v", first, second)
	}
}

func TestReadEndsAfterAnAbortedTransaction(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	client := kafka(t, p, kgo.TransactionalID("id"))
	for i, record := range numbered("t", 2, 1, time.Now()) {
		check(t, client.BeginTransaction())
		check(t, client.ProduceSync(t.Context(), record).FirstErr())
		check(t, client.EndTransaction(t.Context(), i == 0))
	}
	a.await("GET /topics/t", `"offsets":4`)
	if done := a.expectKeys("t", "", "0"); !done.AtEnd {
		t.Errorf("the read did not reach the end: %+v", done)
	}
	a.expectKeys("t", "uncommitted=true", "0 1")
}

func TestTailEndsWithAnErrorWhenTheBrokerStops(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	resp, err := http.Get(a.broker.URL("/api/v1/topics/t/messages?follow=true"))
	check(t, err)
	defer resp.Body.Close()
	a.broker.Stop()
	if body, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(body), "the broker is stopping") {
		t.Errorf("the tail ended with %s, %v", body, err)
	}
}

func TestBadRequestsAreExplained(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	a.expect(`POST /topics {"topic":"t"}`, 409, "already exists")
	a.expect(`POST /topics {"name":"u"}`, 400, "unknown field")
	a.expect(`POST /topics {"topic":"a b"}`, 400, "INVALID_TOPIC")
	a.expect(`PATCH /topics/t {"configs":{"retention.ms":"soon"}}`, 400, "retention.ms")
	a.expect(`POST /topics {"topic":"u","partitions":"3"}`, 400, `"partitions cannot be a JSON string`)
	a.expect("POST /topics", 400, "one JSON object")
	a.expect("PUT /topics", 405, `{"error":`)
	a.expect("GET /topic", 404, `{"error":`)
	a.expect(`POST /topics/t/messages/read?from=cursor {"at":"0.0"}`, 400, "more partitions")
	a.expect("GET /topics/t/messages?fields=total", 400, "value.total")
	a.expect("GET /tables/t/rows", 404, "has no table")
	a.expect("GET /topics?page=0", 400, "page must be")
	a.expect("GET /topics?page=9", 200, `"topics":[]`)
	a.expect("GET /topics?size=1", 400, "unknown parameter")
	a.expect("GET /topics/t/messages?partition=1", 400, "from 0 to 0")
	a.expect("GET /topics/t/messages?from=time&at=noon", 400, "must be a time")
	a.expect(`POST /topics/t/messages {"partition":1}`, 400, "last partition is 0")
	a.expect(`POST /topics/t/messages {"value":"x","value_encoding":"hex"}`, 400, "decode the value")
	a.expect(`POST /topics/t/messages {"value":"`+strings.Repeat("x", 3<<19)+`"}`, 400, "MESSAGE_TOO_LARGE")
	a.expect(`POST /topics/t/messages {"value":"`+strings.Repeat("x", 2<<20)+`"}`, 413)
	for _, request := range []string{"GET /topics/u", "DELETE /topics/u", "POST /topics/u/messages {}", "GET /groups/u", "GET /tables/t"} {
		a.expect(request, 404, `{"error":`)
	}
	kafka(t, p, kgo.ConsumerGroup(".."), kgo.ConsumeTopics("t"), kgo.ClientID("reader"))
	a.await("GET /groups/-?name=..", `"client_id":"reader"`)
	a.expect(`POST /groups/-/reset?name=.. {"strategy":"to-latest"}`, 409, "stop its members")
}

func TestOnlyAPageOfAWideTopicIsMeasured(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t","partitions":2001}`, 200)
	a.expect(`POST /topics/t/messages {"partition":2000}`, 200)
	if body := a.expect("GET /topics/t?page=41", 200, `[{"partition":2000,"start":0,"end":1,`); strings.Contains(body, "totals") {
		t.Errorf("totals of a part of the partitions: %s", body)
	}
	a.expect("GET /topics/t?page=42", 200, `"partitions":[]`)
}
