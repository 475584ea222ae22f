package console

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestUnusualDataAndOutagesInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	b, client := openBrowser(t, p.Brokers[0]), kafka(t, p)
	pageThroughRecords(b, a, client)
	openOddGroups(b, a, kadm.NewClient(client))
	keepFocusDuringUpdates(b, a)
	suggestColumns(b, a)

	b.visit("/topics/t/messages")
	b.click("button", "Live tail")
	b.see("#status", "Live")
	p.Redis.Do("SAVE")
	p.Redis.Shutdown()
	b.see("#failure", "cannot reach Redis")
	a.await("GET /groups", `"the broker cannot reach Redis"`)
	p.Redis.Restart()
	a.await(`POST /topics/t/messages {"key":"after"}`, `"offset"`)
	b.see("summary", "after")

	p.Redis.Do("SAVE")
	p.Redis.Shutdown()
	b.visit("/topics/t")
	b.see("#outage", "cannot reach Redis")
	p.Redis.Restart()
	b.see("td a", "Partition 0")
}

func pageThroughRecords(b tab, a api, client *kgo.Client) {
	check(b.t, client.ProduceSync(b.t.Context(), numbered("t", 60, 1, time.Now().Add(-time.Minute))...).FirstErr())
	a.expect(`POST /topics/t/messages {"key":"","value":null}`, 200)
	a.expect(`POST /topics/t/messages {"key":"k","value":"a\u202eb"}`, 200)
	b.visit("/topics/t/messages")
	b.see("summary", `a\u202eb`)
	b.see("summary .absent:nth-child(4)", "empty")
	b.see("summary .absent:nth-child(5)", "null")
	b.click("#more", "Load older records")
	b.see("#status", "62 shown, newest first. Nothing older remains.")
	b.see("details:nth-child(51) :focus", `{"n":11}`)
	b.see("details:last-child", `{"n":0}`)
}

func suggestColumns(b tab, a api) {
	value := `{\"after\":{\"url\":\"` + strings.Repeat("u", 60) + `\"},\"trace\":\"` + strings.Repeat("x", 3000) +
		`\",\"a\u202eb\":1}`
	a.expect(`POST /topics {"topic":"changes"}`, 200)
	a.expect(`POST /topics/changes/messages {"key":"k","value":"`+value+`"}`, 200)
	a.expect(`POST /topics/changes/messages {"key":"k","value":null}`, 200)

	b.visit("/topics/changes/messages")
	b.see("#status", "2 shown")
	b.click("#spread", "Fields as columns")
	b.click("summary .field", "uuu")
	const want = `value["a\u202eb"], value.after.url`
	if got := b.MustElement("[name=fields]").MustText(); got != want {
		b.t.Errorf("columns %q, want %q", got, want)
	}

	b.see(".contents", "trace")
	width := func(selector string) int { return b.MustElement(selector).MustProperty("clientWidth").Int() }
	if width(".contents") > width("#list") {
		b.t.Error("an open record is wider than the visible part of the list")
	}
}

func openOddGroups(b tab, a api, admin *kadm.Client) {
	for name, shown := range map[string]string{"a/../%2F?b#c d": "a/../%2F?b#c d", "..": "..", " a\u202eb\n\xff": `" a\u202eb\n\xff"`} {
		check(b.t, admin.CommitAllOffsets(b.t.Context(), name, kadm.OffsetsList{{Topic: "t", At: math.MaxInt64, LeaderEpoch: -1}}.Offsets()))
		b.visit("/topics/t/groups")
		b.click("td a", shown)
		b.see("td", "9,223,372,036,854,775,807")
		b.click("button", "Reset offsets")
		b.submit("#reset")
		b.see("#preview td", "-9,223,372,036,854,775,807")
		b.submit("#preview")
		b.see("body:not(:has([open])) #lag", "62")
		b.click("button", "Delete")
		b.submit("#delete")
		b.see(".empty", "No groups yet")
	}
	a.expect(`POST /groups/g/reset {"topic":"t","strategy":"to-latest","execute":true}`, 200)
	a.expect("DELETE /groups/other?name=g", 404)
}

func keepFocusDuringUpdates(b tab, a api) {
	b.visit("/topics/t/settings")
	b.MustElement("[type=search]").MustInput("cleanup.policy")
	b.see("#live section:only-child tr:only-child", "compact keeps the newest record")
	b.visit("/topics/t")
	b.MustElement("td a").MustFocus()
	a.expect("POST /topics/t/messages {}", 200)
	b.see(".x", "63")
	b.see("a:focus", "Partition 0")
	b.MustElement(".bar .Redis rect").MustClick()
	b.see("details[open]", `"n": 0`)
}
