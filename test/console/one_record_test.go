package console

import (
	"bytes"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestOneRecordNarrowsTheExportButNotTheSearchInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1})
	a.expect(`POST /topics {"topic":"users","partitions":2,"configs":{"cleanup.policy":"compact"}}`, 200)
	a.expect(`POST /topics/users/messages {"key":"alice","value":"in Rome","partition":0}`, 200)
	a.expect(`POST /topics/users/messages {"key":"bob","value":"in Oslo","partition":1}`, 200)
	b := openBrowser(t, p.Brokers[0])
	expectExport := func(records int, text string) {
		t.Helper()
		if data := b.export(); bytes.Count(data, []byte("\n")) != records || !bytes.Contains(data, []byte(text)) {
			t.Errorf("exported %s, want %d records with %s", data, records, text)
		}
	}

	b.visit("/topics/users/messages")
	b.submit("#lookup", "key", "bob")
	b.see("#status", "The latest committed record")
	expectExport(1, "Oslo")

	b.click("button", "Produce record")
	b.submit("#produce", "value", "in Bern")
	b.see("#produce .error", "needs a key")
	b.submit("#produce", "key", "carol", "partition", "0")
	b.see("details pre", "in Bern")
	b.submit("#query", "value", "in")
	b.see("#status", "3 shown of 3 scanned")
	expectExport(3, "Rome")

	b.click("summary", "alice")
	b.click("details a", "Link to this record")
	b.see("#status", "One record")
	b.see("details pre", "in Rome")
	b.visit("/topics/users/messages?record=0/9")
	b.see("#failure", "no record at offset 9")
}
