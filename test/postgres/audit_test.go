package postgres

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
	"github.com/korvet-io/korvet/test/harness"
)

// planted is part of every password, record and literal in the test, and must not reach the audit log.
const planted = "hunter2"

// auditedCluster is two secured brokers that share an audit file. The test is in this package because it needs all
// three ports.
type auditedCluster struct {
	*harness.Production
	t    *testing.T
	file string
}

func TestAuditLogNamesWhoDidWhatOnEveryPortAndHoldsNoSecret(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.log")
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true, Args: settings(t,
		"--korvet.audit.file="+file, "--korvet.audit.queries", "--korvet.sql.enabled=true",
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")})
	c := auditedCluster{p, t, file}
	admin := addAdmin(t, p, nil)
	createTable(t, admin, "orders", `{"card":"`+planted+`"}`)

	c.useCommands()
	c.useKafkaPort(admin)
	c.useHTTPPort()
	c.usePostgresPort()

	text, err := os.ReadFile(file)
	check(t, err)
	if strings.Contains(string(text), planted) || strings.Contains(string(text), password) {
		t.Errorf("the audit log has a secret:\n%s", text)
	}
}

// count returns how many entries match a pattern, in which * stands for any text.
func (c auditedCluster) count(pattern string) (n int) {
	matches := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$")
	for _, e := range audittest.Read(c.t, c.file) {
		if matches.MatchString(audittest.Summary(e)) {
			n++
		}
	}
	return n
}

// expectOnce needs no wait, because an entry is written before its response.
func (c auditedCluster) expectOnce(patterns ...string) {
	c.t.Helper()
	for _, pattern := range patterns {
		if n := c.count(pattern); n != 1 {
			text, _ := os.ReadFile(c.file)
			c.t.Fatalf("%d entries match %s:\n%s", n, pattern, text)
		}
	}
}

func (c auditedCluster) await(pattern string) {
	c.t.Helper()
	redistest.Eventually(c.t, "the entry "+pattern, func() bool { return c.count(pattern) > 0 })
}

func (c auditedCluster) useCommands() {
	create := exec.Command(harness.Binary(c.t), "users", "create", "ann", "--password-stdin",
		"--redis-uri", "redis://"+c.Redis.Addr())
	create.Stdin = strings.NewReader(password)
	create.Env = append(os.Environ(), "SUDO_USER=bob")
	if out, err := create.CombinedOutput(); err != nil || strings.Contains(string(out), "audit") {
		c.t.Fatalf("%v: %s", err, out)
	}

	account, err := user.Current()
	check(c.t, err)
	host, err := os.Hostname()
	check(c.t, err)
	c.await(account.Username + " " + host + " korvet users create: create user ann: ok sudo_user=bob")
}

func (c auditedCluster) useKafkaPort(client *kgo.Client) {
	t, ctx := c.t, c.t.Context()
	admin := kadm.NewClient(client)
	succeeds := func(_ any, err error) {
		t.Helper()
		check(t, err)
	}

	setPassword(t, client, "eve", planted, kadm.ScramSha256)
	acls := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:eve").AllowHosts("*").
		Operations(kadm.OpRead)
	succeeds(admin.CreateACLs(ctx, acls))
	succeeds(admin.DeleteACLs(ctx, acls))
	succeeds(admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("eve")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 5000}},
	}}))
	c.expectOnce("admin 127.0.0.1 CreateTopics: create topic orders: ok *remote.storage.enable=true*",
		"admin 127.0.0.1 AlterUserScramCredentials: set-password user eve: ok client_id=kgo mechanism=SCRAM-SHA-256",
		"admin 127.0.0.1 CreateAcls: create acl TOPIC:LITERAL:orders: ok * operation=READ permission=ALLOW principal=User:eve",
		"admin 127.0.0.1 DeleteAcls: delete acl TOPIC:LITERAL:orders: ok * principal=User:eve",
		"admin 127.0.0.1 AlterClientQuotas: alter quota user:eve: ok client_id=kgo producer_byte_rate=5000")

	succeeds(admin.CreateTopic(ctx, 1, 1, nil, "scratch"))
	produce(t, client, "scratch", planted)
	offsets := kadm.Offsets{"scratch": {0: {Topic: "scratch", At: 1, Metadata: planted}}}
	check(t, admin.CommitAllOffsets(ctx, "billing", offsets))
	c.useShareAndTransactionRequests(client)
	succeeds(admin.DeleteRecords(ctx, offsets))
	succeeds(admin.DeleteOffsets(ctx, "billing", offsets.TopicsSet()))
	succeeds(admin.DeleteGroups(ctx, "billing"))
	c.expectOnce("admin 127.0.0.1 OffsetCommit: set-offsets group billing: ok client_id=kgo offsets=0:1 topic=scratch",
		"admin 127.0.0.1 DeleteRecords: delete-records topic scratch: ok client_id=kgo offsets=0:1",
		"admin 127.0.0.1 OffsetDelete: delete-offsets group billing: ok client_id=kgo partitions=0 topic=scratch",
		"admin 127.0.0.1 DeleteGroups: delete group billing: *")

	ann := kafka(t, c.Production, kgo.SASL(scram.Auth{User: "ann", Pass: password}.AsSha256Mechanism()))
	if _, err := kadm.NewClient(ann).DeleteTopic(ctx, "orders"); err == nil {
		t.Fatal("ann has deleted a topic")
	}
	c.expectOnce("ann 127.0.0.1 DeleteTopics: * topic orders: *", "ann *DeleteTopics: *: denied *")

	swapped := kafka(t, c.Production, kgo.SASL(plain.Auth{User: planted, Pass: "ann"}.AsMechanism()))
	if swapped.Ping(ctx) == nil {
		t.Fatal("logged in with a password as the name")
	}
	c.await("* 127.0.0.1 *: login: denied *mechanism=*")
}

func (c auditedCluster) useShareAndTransactionRequests(client *kgo.Client) {
	for _, req := range []kmsg.Request{
		&kmsg.AlterShareGroupOffsetsRequest{GroupID: "queue", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: "scratch", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 1}}},
		}},
		&kmsg.DeleteShareGroupOffsetsRequest{GroupID: "queue", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "scratch"}}},
		&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "scratch", Partitions: []int32{0}}}},
		}},
	} {
		_, err := client.Request(c.t.Context(), req)
		check(c.t, err)
	}

	c.expectOnce("admin * AlterShareGroupOffsets: set-offsets group queue: ok client_id=kgo offsets=0:1 topic=scratch",
		"admin * DeleteShareGroupOffsets: delete-offsets group queue: ok client_id=kgo topic=scratch",
		"admin * WriteTxnMarkers: abort-transaction topic scratch: * partitions=0 producer_id=7")
}

func (c auditedCluster) request(status int, name, secret, method, path, body string) {
	c.t.Helper()
	b := c.Brokers[1]
	req, err := http.NewRequestWithContext(c.t.Context(), method, b.URL(path), strings.NewReader(body))
	check(c.t, err)
	req.SetBasicAuth(name, secret)
	req.Header.Set("Content-Type", "application/json")

	resp, err := b.HTTPClient().Do(req)
	check(c.t, err)
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != status {
		c.t.Fatalf("%s %s: %d %s", method, path, resp.StatusCode, text)
	}
}

func (c auditedCluster) useHTTPPort() {
	// Each broker coordinates some of the groups, so some of these requests are relayed through Redis.
	for _, group := range strings.Fields("a b c d e f g h") {
		c.request(200, "admin", password, "POST", "/api/v1/groups/"+group+"/reset",
			`{"topic":"orders","strategy":"to-earliest","execute":true}`)
		c.expectOnce("admin 127.0.0.1 POST /api/v1/groups/{group}/reset: set-offsets group " + group + ": ok *")
	}
	c.request(200, "admin", password, "DELETE", "/api/v1/topics/scratch", "")
	c.expectOnce("*: delete topic scratch: *", "admin 127.0.0.1 DELETE /api/v1/topics/{topic}: delete topic scratch: ok *")

	const schema = `{"schema":"{\"type\":\"string\",\"doc\":\"` + planted + `\"}"}`
	c.request(200, "admin", password, "POST", "/subjects/s/versions", schema)
	c.request(200, "admin", password, "POST", "/subjects/s/versions", schema)
	c.request(422, "admin", password, "POST", "/subjects/s/versions", `{"schema":"`+planted+`"}`)
	c.request(200, "admin", password, "PUT", "/config", `{"compatibility":"FULL"}`)
	c.request(403, "ann", password, "DELETE", "/subjects/s", "")
	c.request(200, "admin", password, "DELETE", "/api/v1/subjects/s", "")
	c.expectOnce("admin 127.0.0.1 POST /subjects/{subject}/versions: register subject s: ok schema_id=* version=1",
		"admin 127.0.0.1 POST /subjects/{subject}/versions: register subject s: failed error 42201",
		"admin 127.0.0.1 PUT /config: alter-settings registry: ok compatibility=FULL",
		"ann 127.0.0.1 DELETE /subjects/{subject}: *: denied *",
		"admin 127.0.0.1 DELETE /api/v1/subjects/{subject}: delete subject s: ok permanent=false")

	const table = "/iceberg/v1/namespaces/korvet/tables/orders"
	c.request(200, "admin", password, "POST", table, `{"updates":[{"action":"set-properties","updates":{"a":"`+planted+`"}}]}`)
	c.expectOnce("admin 127.0.0.1 POST /iceberg/v1/namespaces/*: commit table orders: ok * table_name=orders updates=set-properties")

	c.request(200, "admin", password, "POST", "/api/v1/sql", `{"query":"SELECT card FROM orders WHERE card = '`+planted+`'"}`)
	c.await("admin 127.0.0.1 POST /api/v1/sql: run query *: ok sql=SELECT card FROM orders WHERE card = ? took_ms=*")

	c.request(401, planted, "ann", "GET", "/api/v1/topics", "")
	c.request(401, "ann", planted, "GET", "/api/v1/topics", "")
	c.expectOnce("* 127.0.0.1 http: login: denied unknown user mechanism=Basic",
		"ann 127.0.0.1 http: login: denied wrong password mechanism=Basic")
}

func (c auditedCluster) usePostgresPort() {
	b := c.Brokers[0]
	if _, err := logIn(c.t, b, "ann", planted, nil); err == nil {
		c.t.Fatal("logged in with a wrong password")
	}
	c.await("ann 127.0.0.1 postgres: login: denied wrong password *")

	admin := awaitLogin(c.t, b, "admin", nil)
	admin.expect("[[1]]", "SELECT count(*) FROM orders WHERE card = $1", planted)
	admin.expect("22P02", "SELECT card::int FROM orders") // DuckDB's message quotes the value
	c.await("admin 127.0.0.1 postgres: run query *: ok sql=SELECT count(*) FROM orders WHERE card = $1 *")
	c.await("admin 127.0.0.1 postgres: run query *: failed * sql=SELECT card::int FROM orders *")

	// The entry has only the start of this text.
	admin.expect("[[1]]", "SELECT count(*) AS long FROM (SELECT card"+strings.Repeat(", card", 1500)+" FROM orders) AS wide")
	c.await("admin 127.0.0.1 postgres: run query *: ok sql=SELECT count(*) AS long * tables=korvet_live.orders")
}
