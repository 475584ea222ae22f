package console

import (
	"encoding/json"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// startWithACLs starts brokers with a super user, whose client it returns. alice may read only what is named orders.
func startWithACLs(t *testing.T, brokers int, args ...string) (admin, alice api, client *kgo.Client) {
	p, _ := start(t, harness.Profile{Brokers: brokers, FileTier: true, Args: append(args,
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")})
	admin = api{t, p.Brokers[0], "admin"}
	alice = api{t, p.Brokers[0], "alice"}
	harness.CreateUser(t, p.Redis, alice.user, password)
	harness.CreateUser(t, p.Redis, admin.user, password)
	for _, b := range p.Brokers {
		api{t, b, admin.user}.await("GET /topics", `"topics"`)
	}

	client = kafka(t, p, kgo.SASL(scram.Auth{User: admin.user, Pass: password}.AsSha256Mechanism()))
	grant := kadm.NewACLs().Allow("User:alice").AllowHosts("*").
		Topics("orders").Groups("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	_, err := kadm.NewClient(client).CreateACLs(t.Context(), grant)
	check(t, err)
	return admin, alice, client
}

func (a api) chartedRecords(topic string) (records float64) {
	var history struct{ Traffic []map[string]float64 }
	_, body := a.send("GET /topics/" + topic + "/traffic")
	check(a.t, json.Unmarshal([]byte(body), &history))
	for _, point := range history.Traffic {
		records += point["records_per_second"] * metrics.TrafficInterval.Seconds()
	}
	return records
}

func TestChartsCoverAllBrokersWithTheCallersRightsInChromium(t *testing.T) {
	admin, alice, client := startWithACLs(t, 2)
	admin.await("GET /cluster", `"id":1`)
	for topic, records := range map[string]int{"orders": 120, "private": 7} {
		admin.expect(`POST /topics {"topic":"`+topic+`","partitions":12}`, 200)
		admin.await("GET /topics/"+topic+"/traffic", `},{"records_per_second":0,"bytes_in_per_second":0,"bytes_out_per_second":0}]}`)
		check(t, client.ProduceSync(t.Context(), numbered(topic, records, 12, time.Now())...).FirstErr())
		admin.expect(`POST /groups/orders/reset {"topic":"`+topic+`","strategy":"to-earliest","execute":true}`, 200)
	}
	admin.expect("GET /topics/orders", 200, `"leader":0`, `"leader":1`)
	poll := time.Tick(100 * time.Millisecond)
	redistest.Eventually(t, "both brokers' records in the chart", func() bool {
		<-poll
		return alice.chartedRecords("orders") == 120
	})
	alice.expect("GET /topics/private/traffic", 403)
	alice.expect("GET /groups/private/lag", 403)

	admin.expect("GET /groups/orders/lag", 200, "[127]")
	alice.await("GET /groups/orders/lag", "120,120")
	if body := alice.expect("GET /groups/orders/lag", 200); !regexp.MustCompile(`\[((120|null),?)+]`).MatchString(body) {
		t.Errorf("alice's history counts another topic: %s", body)
	}

	b := openBrowser(t, alice.broker)
	b.visit("/groups/orders")
	b.submit("#login", "user", alice.user, "password", password)
	b.see(".chart b", "120")
	admin.expect("POST /topics/orders/messages {}", 200)
	b.see(".chart b", "121")
	b.see(".chart g", "records 120")
	b.visit("/topics/orders")
	b.see(".chart g", "produced 1/s")
	b.fitsAPhone("/topics/orders", "/groups/orders")
}
