package console

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAResetCoversEveryListedPartitionInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1})
	a.expect(`POST /topics {"topic":"t","partitions":3}`, 200)
	check(t, kafka(t, p).ProduceSync(t.Context(), numbered("t", 9, 3, time.Now())...).FirstErr())
	a.expect(`POST /groups/g/reset {"topic":"t","partition":1,"strategy":"to-earliest","execute":true}`, 200)

	b := openBrowser(t, p.Brokers[0])
	b.visit("/groups/g")
	b.see("#lag", "9")
	b.click("button", "Reset offsets")
	b.submit("#reset", "strategy", "Latest")
	b.submit("#preview")
	b.see("body:not(:has([open])) #lag", "0")
}

func TestFormsRefuseNumbersThatAreNoTimesInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1})
	a.expect(`POST /topics {"topic":"t"}`, 200)
	a.expect(`POST /groups/g/reset {"topic":"t","strategy":"to-earliest","execute":true}`, 200)
	a.expect(`POST /groups/g/reset {"strategy":"to-datetime","value":"15"}`, 400, "1970-01-01")
	a.expect("GET /topics/t/messages?from=time&at=2027", 400, "1970-01-01")

	const typed, meant = "2026-01-31 09:00+01", "2026-01-31 08:00:00 UTC"
	b := openBrowser(t, p.Brokers[0])
	b.visit("/groups/g")
	b.click("button", "Reset offsets")
	b.submit("#reset", "strategy", "Time", "value", "2027")
	b.see("#reset .error", "1970-01-01")
	b.submit("#reset", "value", typed)
	b.see("#preview", meant)

	b.visit("/topics/t/messages")
	b.submit("#query", "from", "Time", "at", "15")
	b.see("#failure", "1970-01-01")
	b.submit("#query", "at", typed)
	b.see("#status", meant)
}

func TestAResetThatOneTopicDeniesChangesNothing(t *testing.T) {
	p, _ := start(t, harness.Profile{Brokers: 1, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
	}})
	admin, alice := api{t, p.Brokers[0], "admin"}, api{t, p.Brokers[0], "alice"}
	harness.CreateUser(t, p.Redis, admin.user, password)
	harness.CreateUser(t, p.Redis, alice.user, password)
	admin.await("GET /topics", `"topics"`)
	for _, topic := range []string{"hers", "theirs"} {
		admin.expect(`POST /topics {"topic":"`+topic+`"}`, 200)
		admin.expect(`POST /topics/`+topic+`/messages {"value":"v"}`, 200)
		admin.expect(`POST /groups/g/reset {"topic":"`+topic+`","strategy":"to-earliest","execute":true}`, 200)
	}

	client := kadm.NewClient(kafka(t, p, kgo.SASL(scram.Auth{User: admin.user, Pass: password}.AsSha256Mechanism())))
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("hers").Groups("g").Operations(kadm.OpRead),
		kadm.NewACLs().Topics("theirs").Operations(kadm.OpDescribe),
	} {
		_, err := client.CreateACLs(t.Context(), acls.Allow("User:alice").ResourcePatternType(kadm.ACLPatternLiteral))
		check(t, err)
	}
	alice.await("GET /topics", `"theirs"`)

	alice.expect(`POST /groups/g/reset {"strategy":"to-latest","execute":true}`, 403, "READ on topic theirs")
	admin.expect("GET /groups/g", 200, `"lag":2`)
}
