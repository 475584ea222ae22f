package console

import (
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/test/harness"
)

func TestRecordsWithSchemasInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1, FileTier: true})
	registry, err := sr.NewClient(sr.URLs(p.Brokers[0].URL("")))
	check(t, err)
	_, err = registry.CreateSchema(t.Context(), "orders-value", sr.Schema{Schema: `{"type":"record","name":"Order",
		"fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}]}`})
	check(t, err)
	a.expect(`POST /topics {"topic":"orders"}`, 200)
	const produce = "POST /topics/orders/messages "
	a.expect(produce+`{"value":"{}","value_subject":"absent"}`, 404, "no subject")
	a.expect(produce+`{"value":"{\"id\":true,\"note\":\"\"}","value_subject":"orders-value"}`, 400, "does not match")
	a.expect(produce+`{"key":"other","value":"{\"id\":1,\"note\":\"\"}","value_subject":"orders-value"}`, 200)
	a.expect(produce+`{"key":"unknown id","value":"007fffffff00","value_encoding":"hex"}`, 200)

	_, err = registry.CreateSchema(t.Context(), "alarms-value",
		sr.Schema{Schema: `{"type":"long","logicalType":"timestamp-millis"}`})
	check(t, err)
	a.expect(`POST /topics {"topic":"alarms"}`, 200)
	a.expect(`POST /topics/alarms/messages {"value":"1762671900","value_subject":"alarms-value"}`, 400, "Unix seconds")

	b := openBrowser(t, p.Brokers[0])
	b.visit("/topics/alarms/messages")
	b.click("button", "Produce record")
	b.submit("#produce", "encoding", "encoded with the schema", "value", `"2025-11-09 07:05"`)
	b.see("p.notice", "the time has no zone")
	b.visit("/topics/orders/messages")
	b.click("button", "Produce record")
	b.submit("#produce", "key", "typed", "value", `{"id":9007199254740993,"note":"`+markup+`"}`)
	b.see("details pre", "{\n  \"id\": 9007199254740993,\n  \"note\": \""+markup+"\"\n}")
	b.see("details h3", "Value as stored")
	a.expectKeys("orders", "value=9007199254740993", "typed")
	a.expectKeys("orders", "from=beginning&value=note", "other typed")

	b.click("button", "Produce record")
	b.submit("#produce", "key", "template")
	b.see("details pre", "{\n  \"id\": 0,\n  \"note\": \"\"\n}")
	b.click("button", "Produce record")
	b.submit("#produce", "encoding", "Hex", "value", "not hex")
	b.see("#unencoded", "Consumers expect the schema of orders-value")
	b.submit("#produce", "encoding", "Text or JSON", "value", "{}")
	b.see("p.notice", "the value is not encoded with subject orders-value")

	long := `{\"padding\":\"` + strings.Repeat("x", 5000) + `\",\"last\":\"` + markup + `\"}`
	a.expect(produce+`{"value":"`+long+`"}`, 200, "not encoded")
	b.visit("/topics/orders/messages?filter=" + url.QueryEscape(`value.last contains "a/b"`))
	b.see("summary .field", markup)

	b.click("details button", "Produce again")
	b.submit("#again", "topic", "alarms")
	b.see("#produced:not(.hint)", "but the value is not encoded with subject alarms-value")
}
