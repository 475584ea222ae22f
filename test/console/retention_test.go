package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/test/harness"
)

func TestPagesShowTheRetentionThatAppliesInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1, FileTier: true})
	a.expect(`POST /topics {"topic":"sized","configs":{"retention.ms":"-1","retention.bytes":"1GB"}}`, 200)
	a.expect(`POST /topics {"topic":"users","configs":{"cleanup.policy":"compact"}}`, 200)
	a.expect(`POST /topics {"topic":"views","table":"auto","configs":{"remote.storage.iceberg.retention.ms":"365d"}}`, 200)
	a.expect("GET /topics/views", 200, `"retention_ms":604800000,"retention_bytes":-1,"table_retention_ms":31536000000`)
	a.expect(`PATCH /topics/users {"configs":{"retention.bytes":"1GB"}}`, 400, "cleanup.policy=compact,delete")
	a.expect(`POST /topics {"topic":"new","configs":{"cleanup.policy":"compact","retention.ms":"1d"}}`, 400, "no effect")

	b := openBrowser(t, p.Brokers[0])
	b.visit("/topics")
	b.see("tbody tr:nth-child(1) td:last-child", "1.0 GiB/partition")
	b.see("tbody tr:nth-child(2) td:last-child", "forever")
	b.see("tbody tr:nth-child(3) td:last-child", "7 d table: 365 d")

	setRetention := func(topic, value string) {
		b.visit("/topics/" + topic + "/settings")
		b.click("[data-setting='retention.ms']", "Edit")
		b.submit("#setting", "value", value)
	}
	setRetention("sized", "1y")
	b.see("td", "31536000000 (365 d)")
	setRetention("sized", "forever")
	b.see("tr:has([data-setting='retention.ms'])", "-1 (forever)")
	setRetention("users", "1d")
	b.see("#setting .error", "only compacted")
	b.see("tr:has([data-setting='retention.ms'])", "No effect")

	// Kafka's clients may set it, as in Kafka.
	altered, err := kadm.NewClient(kafka(t, p)).AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}, "users")
	check(t, err)
	check(t, altered[0].Err)
	b.visit("/topics/users")
	b.see(".notice", "retention.ms has no effect")
	b.see("#retention", "forever")

	a.expect(`POST /settings/preview {"topic":"sized","configs":{"cleanup.policy":"compact"}}`, 200, "retention.bytes has no effect")
	b.fitsAPhone("/topics/views", "/topics/users", "/topics/users/settings")
}

func TestARefusedChangeOfATopicKeepsItsSettings(t *testing.T) {
	_, a := start(t, harness.Profile{Brokers: 1})
	a.expect(`POST /topics {"topic":"t","partitions":3}`, 200)

	a.expect(`PATCH /topics/t {"partitions":2,"configs":{"retention.ms":"1h"}}`, 400, "INVALID_PARTITIONS")
	a.expect("GET /topics/t", 200, `"retention_ms":604800000`)
}
