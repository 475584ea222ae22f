package life

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/korvet-io/korvet/internal/web/console/ingest"
)

// postEvents writes records of new customers over HTTP. The model takes their places from the response, so the next
// comparison checks that too. The traffic is paused, because the model needs each partition's records in order.
func (w *world) postEvents(t *topic, r *rand.Rand) {
	w.pause()

	var records []record
	var body []byte
	for range 1 + r.IntN(12) {
		w.traffic.sent++
		event := record{n: w.traffic.sent, customer: w.newName("visitor"), sent: time.Now()}
		records = append(records, event)
		body = append(append(body, event.value()...), '\n')
	}

	result := w.post(t, body)
	placed := 0
	for _, run := range result.Offsets {
		for i, event := range records[run.Record-1:][:run.Count] {
			event.offset = run.Offset + int64(i)
			event.posted = result.Timestamp
			must(w.t, t.partitions[run.Partition].add(event))
			placed++
		}
	}
	if placed != len(records) {
		w.t.Fatalf("the response places %d of %d records", placed, len(records))
	}
}

func (w *world) post(t *topic, body []byte) (result ingest.Result) {
	url := w.contact.URL("/api/v1/topics/" + t.name + "/records?key_field=customer")
	response, err := w.http.Post(url, "application/x-ndjson", bytes.NewReader(body))
	must(w.t, err)
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	must(w.t, err)
	if response.StatusCode != http.StatusOK {
		w.t.Fatalf("post events: %s: %s", response.Status, text)
	}
	must(w.t, json.Unmarshal(text, &result))
	return result
}
