package console

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/web/console/ingest"
	"github.com/korvet-io/korvet/test/harness"
)

func numberedEvents(n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf(`{"user":{"id":%d},"big":1234567890123456789%03[1]d}`, i))
	}
	return lines
}

func gzipped(t *testing.T, text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte(text))
	check(t, err)
	check(t, w.Close())
	return packed.String()
}

func (a api) postEvents(path, body string) (result ingest.Result) {
	a.t.Helper()
	check(a.t, json.Unmarshal([]byte(a.expect("POST /topics/"+path+" "+body, 200)), &result))
	return result
}

// recordsAt returns the records that runs point to.
func recordsAt(t *testing.T, client *kgo.Client, topic string, runs []ingest.Run) (found []*kgo.Record) {
	t.Helper()
	all := map[[2]int64]*kgo.Record{}
	_, err := messages.Read(t.Context(), client, messages.Query{Topic: topic}, func(r *kgo.Record) error {
		all[[2]int64{int64(r.Partition), r.Offset}] = r
		return nil
	})
	check(t, err)

	for _, run := range runs {
		for i := range int64(run.Count) {
			r := all[[2]int64{int64(run.Partition), run.Offset + i}]
			if r == nil {
				t.Fatalf("%+v points to no record", run)
			}
			found = append(found, r)
		}
	}
	return found
}

func TestEventsReachTheLeadersOfTheirKeys(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 2, FileTier: true})
	client := kafka(t, p)
	a.await("GET /cluster", `"id":1`)
	a.expect(`POST /topics {"topic":"clicks","partitions":8,"configs":{"max.message.bytes":"1000"}}`, 200)
	lines := numberedEvents(400)
	java := kgo.StickyKeyPartitioner(nil).ForTopic("")

	for _, broker := range p.Brokers {
		via := api{t: t, broker: broker}
		via.await("GET /topics/clicks", `"partitions"`)
		result := via.postEvents("clicks/records?key_field=user.id", gzipped(t, strings.Join(lines, "\r\n")))
		records := recordsAt(t, client, "clicks", result.Offsets)
		if len(records) != len(lines) || result.Records != len(lines) {
			t.Fatalf("%d records, of which %d were found", result.Records, len(records))
		}
		for i, r := range records {
			isPlaced := int(r.Partition) == java.Partition(r, 8) && r.Timestamp.UnixMilli() == result.Timestamp
			if string(r.Key) != fmt.Sprint(i) || string(r.Value) != lines[i] || !isPlaced {
				t.Fatalf("record %d is %s=%s in partition %d at %v", i, r.Key, r.Value, r.Partition, r.Timestamp)
			}
		}
	}

	a.expect("POST /topics/clicks/records {}\n{\"s\":\""+strings.Repeat("x", 1000)+`"}`, 413, "record 2, line 2", "max.message.bytes")
	a.expect("POST /topics/clicks/records {}\n\n{", 400, "record 2, line 3", "no record was written")
	a.expect("POST /topics/clicks/records?key_field=a,,b {}", 400, "key_field")
	a.expect("POST /topics/missing/records {}", 404, "there is no topic")
	a.expect("GET /topics/clicks/messages?from=beginning&value=absent", 200, `"scanned":800`)

	// The partitions of a dead broker move while the request waits, or it says that their records are in doubt.
	p.Brokers[1].Kill9()
	status, body := a.send("POST /topics/clicks/records?key_field=user.id " + strings.Join(lines[:40], "\n"))
	var outcome struct {
		Offsets []ingest.Run
		Error   struct{ Progress ingest.Progress }
	}
	check(t, json.Unmarshal([]byte(body), &outcome))
	written := append(outcome.Offsets, outcome.Error.Progress.Written...)
	if len(written) == 0 || (status != 200 && len(outcome.Error.Progress.InDoubt) == 0) {
		t.Errorf("without the second broker: %d %s", status, body)
	}
	for _, run := range written {
		a.await(fmt.Sprintf("GET /topics/clicks/messages/%d/%d", run.Partition, run.Offset), lines[run.Record-1])
	}
}

func TestEventsAreRefusedFromOtherSites(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"clicks","partitions":1}`, 200)

	for _, c := range []struct {
		header, value string
		status        int
		want          string
	}{
		{"Content-Type", "application/x-www-form-urlencoded", 415, "curl -H 'Content-Type: application/json'"},
		{"Content-Type", "text/plain", 415, "application/x-ndjson"},
		{"Content-Type", "multipart/form-data; boundary=+json", 415, "application/json"},
		{"Content-Type", "", 415, "application/json"},
		{"Content-Encoding", "br", 415, "use gzip"},
		{"Origin", "https://other.example", 403, "other sites"},
		{"Sec-Fetch-Site", "cross-site", 403, "other sites"},
		{"Content-Type", "application/x-ndjson; charset=utf-8", 200, `"offset":0`},
		{"Content-Type", "application/cloudevents+json", 200, `"offset":1`},
	} {
		resp, body := fetch(t, a.broker, "POST /api/v1/topics/clicks/records {}", c.header, c.value)
		if resp.StatusCode != c.status || !strings.Contains(body, c.want) {
			t.Errorf("%s: %s: %d %s", c.header, c.value, resp.StatusCode, body)
		}
	}
}

func TestAClientThatSendsAllBeforeItReadsSeesTheError(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"clicks"}`, 200)
	body := "{}\nnot JSON" + strings.Repeat("\n", 15<<20)
	req, err := http.NewRequest(http.MethodPost, a.broker.URL("/api/v1/topics/clicks/records"), strings.NewReader(body))
	check(t, err)
	req.Header.Set("Content-Type", "application/json")

	conn, err := net.Dial("tcp", a.broker.HTTPAddr)
	check(t, err)
	defer conn.Close()
	check(t, req.Write(conn))
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	check(t, err)
	defer resp.Body.Close()

	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != 400 || !strings.Contains(string(text), "record 2, line 2") {
		t.Errorf("got %s %s, %v", resp.Status, text, err)
	}
}

func TestEventsAreEncodedForTheTopicsSchemas(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	client := kafka(t, p)
	registry, err := sr.NewClient(sr.URLs(p.Brokers[0].URL("")))
	check(t, err)
	register := func(subject string, kind sr.SchemaType, text string) (prefix string) {
		s, err := registry.CreateSchema(t.Context(), subject, sr.Schema{Type: kind, Schema: text})
		check(t, err)
		return "\x00\x00\x00\x00" + string(rune(s.ID))
	}
	const proto = `syntax = "proto3"; message Trip { int64 km = 1; } message Leg { int64 km = 2; }`
	avroID := register("avro-value", sr.TypeAvro, `{"type":"record","name":"Trip","fields":[{"name":"km","type":"long"}]}`)
	keyID := register("avro-key", sr.TypeAvro, `"long"`)
	protoID := register("proto-value", sr.TypeProtobuf, proto)
	jsonID := register("json-value", sr.TypeJSON, `{"type":"object","properties":{"km":{"type":"integer"}}}`)
	for _, topic := range []string{"avro", "proto", "json"} {
		a.expect(`POST /topics {"topic":"`+topic+`","configs":{"schema.validation":"value"}}`, 200)
		a.expect("POST /topics/"+topic+"/records {\"km\":1}\n{\"km\":\"far\"}", 400, "record 2, line 2", "km", "no record was written")
		a.expectKeys(topic, "from=beginning", "")
	}
	a.expect(`POST /topics {"topic":"bare","configs":{"schema.value.subject":"proto-value"}}`, 200)
	a.expect(`POST /topics {"topic":"plain"}`, 200)

	for _, c := range []struct{ topic, query, key, value string }{
		{"avro", "key_field=km", keyID + "\x06", avroID + "\x06"},
		{"avro", "key_field=km&key_subject=", "3", avroID + "\x06"},
		{"proto", "", "", protoID + "\x00\x08\x03"},
		{"proto", "message=Leg", "", protoID + "\x02\x02\x10\x03"},
		{"json", "", "", jsonID + `{"km":3}`},
		{"bare", "", "", "\x08\x03"},
		{"plain", "", "", `{"km":3}`},
		{"plain", "value_subject=avro-value", "", avroID + "\x06"},
	} {
		r := recordsAt(t, client, c.topic, a.postEvents(c.topic+"/records?"+c.query, `{"km": 3}`).Offsets)[0]
		if string(r.Key) != c.key || string(r.Value) != c.value {
			t.Errorf("%s?%s: %q=%q, want %q=%q", c.topic, c.query, r.Key, r.Value, c.key, c.value)
		}
	}

	a.expect(`POST /topics/avro/records?value_subject= {"km":3}`, 400, "INVALID_RECORD", "no record was written")
	a.expect(`POST /topics/plain/records?value_subject=none {}`, 404, "there is no subject")
	a.expect(`POST /topics/plain/records?message=Leg {}`, 400, "Protobuf")
}

func TestEventsFollowThePartitionerOfACompactedTopic(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	client := kafka(t, p)
	a.expect(`POST /topics {"topic":"users","partitions":6,"configs":{"cleanup.policy":"compact"}}`, 200)
	librdkafka := func(key []byte) int32 { return int32(crc32.ChecksumIEEE(key) % 6) }
	for i := range 20 {
		key := fmt.Append(nil, i)
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "users", Partition: librdkafka(key), Key: key, Value: key}).FirstErr())
	}

	a.expect("POST /topics/users/records {}", 400, "key_field")
	result := a.postEvents("users/records?key_field=user.id", strings.Join(numberedEvents(40), "\n"))
	for _, r := range recordsAt(t, client, "users", result.Offsets) {
		if r.Partition != librdkafka(r.Key) {
			t.Errorf("key %s is in partition %d; the warning is %q", r.Key, r.Partition, result.Warning)
		}
	}
}

func TestEventsNeedTheRightToWriteAndObeyQuotas(t *testing.T) {
	admin, alice, client := startWithACLs(t, 1)
	admin.expect(`POST /topics {"topic":"orders","partitions":1}`, 200)
	api{t: t, broker: admin.broker}.expect("POST /topics/orders/records {}", 401)
	alice.expect("POST /topics/orders/records {}", 403)
	alice.expect("POST /topics/missing/records {}", 403)

	grant := kadm.NewACLs().Allow("User:alice").AllowHosts("*").
		Topics("clicks").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite)
	_, err := kadm.NewClient(client).CreateACLs(t.Context(), grant)
	check(t, err)
	admin.expect(`POST /topics {"topic":"clicks","partitions":2,"configs":{"cleanup.policy":"compact"}}`, 200)
	const request = `POST /topics/clicks/records?key_field=id {"id":1}`
	alice.await(request, "may not read the keys")

	admin.expect(`PATCH /quotas?user=alice {"limits":{"producer_byte_rate":"1000"}}`, 200)
	login := "Basic " + base64.StdEncoding.EncodeToString([]byte("alice:"+password))
	large := `POST /api/v1/topics/clicks/records?key_field=id {"id":"` + strings.Repeat("x", 20_000) + `"}`
	redistest.Eventually(t, "alice is throttled", func() bool {
		resp, body := fetch(t, alice.broker, large, "Authorization", login)
		return resp.StatusCode == 429 && resp.Header.Get("Retry-After") != "" && strings.Contains(body, "quota")
	})
	admin.expect(request, 200)
}

func TestEventsAreRefusedWhileRedisIsFull(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"clicks","partitions":1}`, 200)
	a.expect("POST /topics/clicks/records {}", 200, `"offset":0`)

	p.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	a.expect("POST /topics/clicks/records {}", 503, "full", "no record was written", `"written":[],"in_doubt":[]`)
	p.Redis.Do("CONFIG", "SET", "maxmemory", "0")
	a.await("POST /topics/clicks/records {}", `"offset":1}`)
}

func TestManyLargeBodiesTakeBoundedMemory(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true, Args: []string{"--korvet.memory-budget=256MB"}})
	a.expect(`POST /topics {"topic":"clicks","partitions":1}`, 200)
	event := `{"s":"` + strings.Repeat("x", 100_000) + "\"}\n"
	bomb := strings.Repeat(gzipped(t, strings.Repeat(event, 100)), 20) // 200 MB

	var clients sync.WaitGroup
	for range 64 {
		clients.Go(func() {
			resp, err := http.Post(a.broker.URL("/api/v1/topics/clicks/records"), "application/json", strings.NewReader(bomb))
			if err != nil {
				t.Error(err)
				return
			}
			defer resp.Body.Close()
			if resp.StatusCode != 413 && resp.StatusCode != 429 {
				t.Errorf("got %s", resp.Status)
			}
		})
	}
	clients.Wait()

	// Without a bound, the requests would hold 16 MiB each. The heap's address space never shrinks.
	if peak := a.broker.Metric("go_memstats_heap_sys_bytes"); peak == 0 || peak > 400<<20 {
		t.Errorf("the heap has grown to %.0f bytes", peak)
	}
	a.expect("POST /topics/clicks/records {}", 200, `"offset":0`)
}
