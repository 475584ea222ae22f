package console

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestOlderPagesHoldEveryRecordOnce(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	client, random := kafka(t, p), rand.New(rand.NewPCG(1, 2))
	for topic, jitter := range map[string]int{"ordered": 1, "shuffled": 500} {
		a.expect(`POST /topics {"topic":"`+topic+`","partitions":5}`, 200)
		records := numbered(topic, 400, 1, time.Now().Add(-time.Minute))
		for _, r := range records {
			r.Partition, r.Timestamp = random.Int32N(1+random.Int32N(4)), r.Timestamp.Add(time.Duration(random.IntN(jitter))*time.Millisecond)
		}
		check(t, client.ProduceSync(t.Context(), records...).FirstErr())
		for _, filter := range []string{"", "7"} {
			var got, want []string
			for _, r := range records {
				if strings.Contains(string(r.Key), filter) {
					want = append(want, string(r.Key))
				}
			}
			for done := (summary{}); !done.AtEnd && len(got) <= len(want) && !t.Failed(); {
				var keys []string
				keys, done = a.readKeys(topic, "from=newest&limit=30&key="+filter+"&at="+done.Older)
				got = append(keys, got...)
			}
			if topic == "shuffled" {
				slices.Sort(got)
				slices.Sort(want)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s with key %q: got %v, want %v", topic, filter, got, want)
			}
		}
	}
}

func TestNewestRecordIsFoundBehindManyAbortedOnes(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	a.expect(`POST /topics/t/messages {"key":"kept"}`, 200)
	client := kafka(t, p, kgo.TransactionalID("id"))
	check(t, client.BeginTransaction())
	check(t, client.ProduceSync(t.Context(), numbered("t", 1000, 1, time.Now())...).FirstErr())
	check(t, client.EndTransaction(t.Context(), kgo.TryAbort))
	a.await("GET /topics/t", `"offsets":1002`)
	a.expectKeys("t", "", "kept")
}

func TestLargeRecordsAreCutAndCanBeDownloaded(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t","configs":{"storage.layout":"batch"}}`, 200)
	client := kafka(t, p, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(15<<20))
	value := bytes.Repeat([]byte("x"), 10<<20)
	for i := range 16 { // more than one read may scan
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: fmt.Append(nil, i), Value: value}).FirstErr())
	}
	first := a.expectKeys("t", "truncate=100", "3 4 5 6 7 8 9 10 11 12 13 14 15")
	a.expectKeys("t", "truncate=100&from=newest&at="+first.Older, "0 1 2")
	if body := a.expect("GET /topics/t/messages?limit=1", 200, `"truncated":true`); len(body) > 3<<20 {
		t.Errorf("the record takes %d bytes", len(body))
	}
	if body := a.expect("GET /topics/t/messages/0/7", 200); body != string(value) {
		t.Errorf("downloaded %d bytes, want %d", len(body), len(value))
	}
	a.expect("GET /topics/t/messages/0/16", 404)
}

func TestTailsLeaveASlotForSearchesAndFreeTheirOwn(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	a.expect(`POST /topics/t/messages {"key":"k"}`, 200)
	tail := func(status int) *http.Response {
		resp, err := http.Get(a.broker.URL("/api/v1/topics/t/messages?follow=true"))
		check(t, err)
		if t.Cleanup(func() { resp.Body.Close() }); resp.StatusCode != status {
			t.Fatalf("status %d, want %d", resp.StatusCode, status)
		}
		return resp
	}
	first := tail(200)
	for range 5 {
		tail(200)
	}
	tail(429)
	a.expectKeys("t", "", "k")
	first.Body.Close()
	tail(200)
}
