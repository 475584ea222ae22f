package console

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	catalogToken = "a-shared-secret-token-of-some-length"
	// saved selects the page after a form has reloaded it. A live update can show the change while the form is open.
	saved = "body:not(:has([open])) "
)

// The steps build on each other.
func TestAdministrationInChromium(t *testing.T) {
	p, _ := start(t, harness.Profile{Brokers: 2, FileTier: true, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
		"--korvet.storage.remote.catalog.token=" + catalogToken,
	}})
	admin := api{t, p.Brokers[0], "admin"}
	harness.CreateUser(t, p.Redis, admin.user, password)
	admin.await("GET /cluster", `"id":1`)
	api{t, p.Brokers[1], "admin"}.await("GET /cluster", `"id":1`)
	admin.expect(`POST /topics {"topic":"orders","partitions":3}`, 200)
	producer := kafka(t, p, kgo.SASL(scram.Auth{User: admin.user, Pass: password}.AsSha256Mechanism()),
		kgo.TransactionalID(markup), kgo.TransactionTimeout(10*time.Minute))
	check(t, producer.BeginTransaction())
	check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 2}).FirstErr())

	b := openBrowser(t, admin.broker)
	b.visit("/login?next=" + url.QueryEscape("//other.example/"))
	b.submit("#login", "user", admin.user, "password", password)
	b.see("h1", "Overview")
	for _, step := range []func(tab, api){viewCluster, createUser, grantAccess, limitUser, refuseAdministration} {
		step(b, admin)
	}
	b.fitsAPhone("/brokers", "/brokers/1", "/transactions", "/users", "/acls", "/quotas",
		"/acls/check?user=x&operation=READ&resource_type=TOPIC&resource=orders")
	removeUser(b, admin)

	b.click("button", "Log out")
	b.see("#login", "Log in")
	b.visit("/brokers")
	b.submit("#login", "user", admin.user, "password", password)
	b.see("h1", "Brokers")
	admin.expect(`PUT /users/admin {"password":"another"}`, 200)
	b.see("#login", "Log in") // the page's own update finds that the session has ended
}

func viewCluster(b tab, a api) {
	b.click("aside a", "Brokers")
	b.click("td a", "Broker 1")
	b.see(".card:first-of-type", "Healthy")
	b.see("section:first-of-type tr", "korvet.broker.super-users")
	b.see("td", "604800000 (7 d)")
	for _, id := range []string{"0", "1"} {
		body := a.expect("GET /brokers/"+id, 200, `{"name":"korvet.broker.id","value":"`+id+`"`,
			`{"name":"korvet.storage.remote.catalog.token","value":"*`)
		if strings.Contains(body, catalogToken) {
			b.t.Errorf("the settings of broker %s show a secret", id)
		}
	}
	a.expect("GET /brokers/7", 404)
	b.click("aside a", "Transactions")
	b.see("td", markup)
	b.see("td", "orders 2")
}

func createUser(b tab, a api) {
	b.click("aside a", "Security")
	b.click("button", "Create user")
	b.submit("#create", "user", markup, "password", "first", "repeated", "other")
	b.see("#create .error", "do not match")
	b.submit("#create", "repeated", "first")
	b.see(saved+"td", markup)
	b.click("tr:first-child button", "Set password")
	b.submit("#password", "password", password, "repeated", password)
	b.see(saved+"td", markup)
	api{b.t, a.broker, markup}.expect("GET /topics", 200, `"total":0`)
	a.expect(`POST /users {"user":"admin","password":"x"}`, 409)
	a.expect(`POST /users {"user":"*","password":"x"}`, 400, "reserved")
	a.expect(`PUT /users/nobody {"password":"x"}`, 404)
}

func grantAccess(b tab, a api) {
	b.click(".tabs a", "ACLs")
	b.click("button", "Create ACL")
	b.click("#acl label", "READ")
	b.click("#acl label", "WRITE")
	b.submit("#acl", "principal", markup, "resource", "ord*")
	b.see("#acl .error", "give a prefix without the *")
	b.submit("#acl", "principal", "ann, joe", "resource", "ord")
	b.see("#confirm", "is one name")
	b.click("#confirm button", "Back")
	b.submit("#acl", "principal", "user:"+markup, "pattern", "This prefix")
	b.click(saved+"tr:nth-child(2) button", "Edit")
	b.submit("#acl", "permission", "Deny", "host", "127.0.0.0/8")
	b.see(saved+"tbody tr:nth-child(2):last-child", "127.0.0.0/8")

	b.click(".tabs a", "Check access")
	b.see("#check", "May the user")
	b.submit("#check", "user", markup, "resource", "orders")
	b.see("#decision h2", "Allowed")
	b.see("#decision tr", "ord prefix")
	b.submit("#check", "operation", "WRITE")
	b.see("#decision", "No ACL allows it")
	b.see("h2", "From other addresses")
	b.submit("#check", "host", "here")
	b.see("#failure", "not an IP address")
	b.submit("#check", "host", "127.0.0.1")
	b.see("#decision", "An ACL denies it")
	user := api{b.t, a.broker, markup}
	user.expect("GET /topics", 200, `"orders"`)
	user.expect("POST /topics/orders/messages {}", 403)

	a.expect("GET /acls/check?user=admin&operation=ALTER&resource_type=CLUSTER", 200, `"basis":"super_user"`)
	const group = `POST /acls {"principal":"User:x","resource_type":"GROUP","resource":"g",`
	a.expect(group+`"operations":["WRITE"]}`, 400, "not an operation on a GROUP")
	a.expect(group+`"operations":["READ"],"host":"example.com"}`, 400, "not an IP address")
	a.expect("DELETE /acls?principal=User:x&resource_type=GROUP&resource=g&operation=READ", 404)
}

func limitUser(b tab, a api) {
	b.click(".tabs a", "Quotas")
	b.click("button", "Create quota")
	b.submit("#create", "user", markup, "clients", "Each client id", "produce", "fast")
	b.see("#create .error", "must be a size")
	b.submit("#create", "produce", "10MB", "request", "50")
	b.see(saved+"td", "10 MiB/s")
	b.click("button", "Edit")
	b.submit("#quota", "produce", " ", "consume", "1KB")
	b.see(saved+"td", "1.0 KiB/s")
	a.expect("GET /quotas", 200, `"default_client_id":true,"consumer_byte_rate":1024,"request_percentage":50}`)
	a.expect(`PATCH /quotas {"limits":{"producer_byte_rate":"1"}}`, 400, "needs a user or client id")
	a.expect(`PATCH /quotas?user=x {"limits":{"producer_byte_rate":"0"}}`, 400, "greater than 0")
}

func refuseAdministration(b tab, a api) {
	user := api{b.t, a.broker, markup}
	user.expect("GET /transactions", 200, `"total":0`)
	const acl = "?principal=User:x&resource_type=CLUSTER&operation=ALTER"
	for _, request := range []string{
		"GET /brokers", "GET /brokers/0", "GET /users", `POST /users {"user":"x","password":"x"}`,
		`PUT /users/admin {"password":"x"}`, "DELETE /users/admin", "GET /acls", "DELETE /acls" + acl,
		`POST /acls {"principal":"User:x","resource_type":"CLUSTER","operations":["ALL"]}`, "PUT /acls" + acl + " {}",
		"GET /acls/check?user=admin&operation=ALTER&resource_type=CLUSTER", "GET /quotas", "DELETE /quotas?user=x",
		`PATCH /quotas?user=x {"limits":{"request_percentage":"1"}}`,
	} {
		user.expect(request, 403)
	}
	a.expect(`POST /acls {"principal":"User:*","resource_type":"CLUSTER","operations":["DESCRIBE"]}`, 200)
	if body := user.expect("GET /brokers/0", 200); strings.Contains(body, "settings") {
		b.t.Errorf("settings are shown without DESCRIBE_CONFIGS: %.200s", body)
	}
	user.expect(`PUT /users/admin {"password":"x"}`, 403)
}

func removeUser(b tab, a api) {
	removeFirst := func(path string) {
		b.visit(path)
		b.click("tr:first-child button", "Delete")
		b.see("#remove h2", markup)
		b.MustEval("() => { window.beforeReload = true }")
		b.submit("#remove")
		b.await("the page to reload", `() => !window.beforeReload && document.readyState === "complete"`)
	}

	removeFirst("/quotas")
	a.expect("GET /quotas", 200, `"total":0`)

	removeFirst("/acls?q=ord&sort=-permission")
	a.expect("GET /acls?q=ord", 200, `"ALLOW"`, `"total":1`)

	removeFirst("/users")
	a.expect("GET /users", 200, `"super_user":true`, `"total":1`)
	a.expect("GET /acls?q=ord", 200, `"total":0`) // the dialog deletes the user's ACLs too
}

func TestTypedNamesTakeEffectOrHaveAWarning(t *testing.T) {
	p, _ := start(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
	}})
	a := api{t, p.Brokers[0], "admin"}
	harness.CreateUser(t, p.Redis, a.user, password)
	a.await("GET /cluster", `"brokers"`)
	const deny = `POST /acls {"permission":"DENY","resource_type":"TOPIC","operations":["WRITE"],`
	a.expect(deny+`"principal":"User:ann, joe","resource":"x","validate_only":true}`, 200, `"warnings":["principal`)
	a.expect(deny+`"principal":"user:ann","resource":"x"}`, 400, "User:name")
	a.expect(deny+`"principal":"User:ann","resource":"x/y"}`, 400, "no topic matches")
	a.expect("GET /acls", 200, `"total":0`)
	a.expect(deny+`"principal":"User:ann; User: joe","resource":"x, y"}`, 200)
	a.await("GET /acls/check?user=joe&operation=WRITE&resource_type=TOPIC&resource=y", `"basis":"deny_rule"`)
	a.expect("GET /acls/check?user=ann,joe&operation=WRITE&resource_type=TOPIC&resource=y", 200, "is one name")
	a.expect(deny+`"principal":"User:user:ann","resource":"z"}`, 200, `"warnings"`)
	a.expect("GET /acls", 200, `"total":5`, `"warning":"principal`)

	a.expect(`POST /users {"user":"User:ann","password":"x","validate_only":true}`, 200, "needs no prefix")
	a.expect("GET /users", 200, `"total":1`)
	const limit = ` {"limits":{"producer_byte_rate":"1MB"}`
	a.expect("PATCH /quotas?user=*"+limit+`,"validate_only":true}`, 200, "no wildcards")
	a.expect("PATCH /quotas?user=User:ann&client_id=a,b"+limit+"}", 200, "needs no prefix", "is one name")
	a.expect("GET /quotas", 200, `"total":1`, "needs no prefix")
}
