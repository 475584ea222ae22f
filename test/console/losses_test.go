package console

import (
	"encoding/json"
	"testing"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/test/harness"
)

func TestLossIsAcknowledgedInChromium(t *testing.T) {
	p, _ := start(t, harness.Profile{FileTier: true, Topology: harness.Sentinel})
	loss := metadata.Loss{ID: "a", Kind: metadata.LostRecords, TimeMs: 1, Topic: markup, From: 5, To: 8, Records: 3}
	encoded, err := json.Marshal(loss)
	check(t, err)
	p.Deployment.Primary("").Do("HSET", "korvet:storage:losses", loss.ID, string(encoded))

	b := openBrowser(t, p.Brokers[0])
	b.visit("/")
	b.see("#losses", "3 acknowledged records are lost")
	b.see("#durability", "in sync")
	b.fitsAPhone("/")
	b.click("#losses button", "Acknowledge")
	b.see("body:not(:has(#losses)) h1", "Overview")
}
