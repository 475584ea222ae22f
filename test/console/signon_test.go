package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const ann = "ann@example.com"

func (a api) allow(principal, operation, topic string) {
	a.t.Helper()
	a.expect(fmt.Sprintf(`POST /acls {"principal":%q,"resource_type":"TOPIC","resource":%q,"operations":[%q]}`, principal, topic, operation), 200)
}

// visitor sends requests with one header, which has its credentials.
type visitor struct {
	t             *testing.T
	broker        *harness.Broker
	header, value string
}

func withPassword(t *testing.T, b *harness.Broker, user, secret string) visitor {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(user, secret)
	return visitor{t, b, "Authorization", r.Header.Get("Authorization")}
}

// await repeats a request until its response has a status and a text, and returns the body.
func (v visitor) await(request string, status int, text string) (body string) {
	v.t.Helper()
	poll := time.Tick(50 * time.Millisecond)
	defer func() {
		if v.t.Failed() {
			v.t.Logf("%s: %.500s", request, body)
		}
	}()
	redistest.Eventually(v.t, fmt.Sprint(request, " returns ", status, " ", text), func() bool {
		<-poll
		var resp *http.Response
		resp, body = fetch(v.t, v.broker, request, v.header, v.value)
		return resp.StatusCode == status && strings.Contains(body, text)
	})
	return body
}

// servedFile loads a table as an engine does. It returns a function that waits until the table's keys get a status.
func (v visitor) servedFile(table string) (await func(status int)) {
	var loaded struct {
		Location string `json:"metadata-location"`
		Config   map[string]string
	}
	check(v.t, json.Unmarshal([]byte(v.await("GET /iceberg/served/v1/namespaces/korvet_live/tables/"+table, 200, "")), &loaded))
	keys := aws.Credentials{AccessKeyID: loaded.Config["s3.access-key-id"], SecretAccessKey: loaded.Config["s3.secret-access-key"]}

	return func(status int) {
		v.t.Helper()
		poll := time.Tick(50 * time.Millisecond)
		redistest.Eventually(v.t, fmt.Sprint("the table's keys get ", status), func() bool {
			<-poll
			r, err := http.NewRequestWithContext(v.t.Context(), http.MethodGet, v.broker.URL(strings.TrimPrefix(loaded.Location, "s3:/")), nil)
			check(v.t, err)
			r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
			check(v.t, v4.NewSigner().SignHTTP(v.t.Context(), keys, r, "UNSIGNED-PAYLOAD", "s3", "any", time.Now()))
			resp, err := http.DefaultClient.Do(r)
			check(v.t, err)
			defer resp.Body.Close()
			return resp.StatusCode == status
		})
	}
}

// createPassword returns the password, and PostgreSQL's address if that port is on.
func (b tab) createPassword(label string) (secret, postgres string) {
	b.visit("/account")
	b.click("header button", "Create password")
	b.submit("#create", "label", label, "lifetime", "30d")
	b.see("#secret", "korvet_")
	shown := b.MustElements("#created pre")
	secret, postgres = shown.First().MustText(), shown.Last().MustText()
	b.click("#created button", "Done")
	b.see("#passwords td", label)
	return secret, postgres
}

func connectPostgres(t *testing.T, address, secret string) (*pgx.Conn, error) {
	config, err := pgx.ParseConfig(address)
	check(t, err)
	config.Password = secret
	conn, err := pgx.ConnectConfig(t.Context(), config)
	if err == nil {
		t.Cleanup(func() { _ = conn.Close(t.Context()) })
	}
	return conn, err
}

func awaitClosed(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	poll := time.Tick(50 * time.Millisecond)
	redistest.Eventually(t, "the end of PostgreSQL's connection", func() bool {
		<-poll
		return conn.Ping(t.Context()) != nil
	})
}

func TestAnAnalystSignsInAndHasTheRightsOfHerGroupsWhileTheyLast(t *testing.T) {
	p, admin, idp := startWithProvider(t, harness.Profile{Brokers: 2, Args: withDuckDB(t,
		"--korvet.postgres.port=0", "--korvet.console.oidc.check-interval=1s")})
	admin.createTableWith("orders", `{"city":"Rome"}`, `{"city":"Oslo"}`, `{"city":"Bern"}`)
	admin.createTableWith("payroll", `{"pay":1}`)
	admin.allow("Group:Data Analysts", "READ", "orders")
	admin.allow("Group:Data Analysts", "ALL", "totals")
	admin.allow("Group:hr", "READ", "payroll")
	idp.set("u1", ann, "Data Analysts", markup)

	// A shared link survives the way through the provider.
	b := openBrowser(t, p.Brokers[0])
	b.visit("/sql#q=" + url.QueryEscape("SELECT city FROM orders"))
	b.signIn("u1")
	b.seeInEditor(".cm-line", "SELECT city FROM orders")
	b.see("aside", "Logged in as "+ann)
	b.click("#run", "Run")
	b.see("#grid td", "Rome")

	// The other broker takes the session, and gets the groups of requests that are relayed to it.
	session := visitor{t, p.Brokers[1], "Cookie", b.cookies()}
	session.await("GET /api/v1/topics/orders/messages?from=beginning", 200, `"matched":3`)
	session.await("GET /api/v1/topics/payroll/messages", 403, "")
	session.await(strings.Replace(postQuery("CREATE MATERIALIZED VIEW totals WITH (refresh = '1s') AS SELECT city, count(*) n FROM orders GROUP BY 1"),
		"/sql", "/api/v1/sql", 1), 200, "")
	admin.expect("GET /users", 200, `"single_sign_on":{"active":true,"groups":[`)
	admin.expect("GET /acls/check?user="+ann+"&operation=READ&resource_type=TOPIC&resource=orders", 200, `"allowed":true`, "Group:Data Analysts")
	admin.expect(`PUT /users/`+ann+` {"password":"x"}`, 400, "signs in through the provider")

	// A personal password has the same rights on every port, and cannot make another.
	secret, address := b.createPassword(markup)
	b.see("#groups", "Group:"+markup)
	b.fitsAPhone("/account")
	program := withPassword(t, p.Brokers[1], ann, secret)
	program.await("GET /api/v1/topics/orders", 200, "")
	program.await(`POST /api/v1/account/passwords {"label":"more"}`, 403, "in a session")
	program.await(fmt.Sprintf(`POST /api/v1/session {"user":%q,"password":%q}`, ann, secret), 401, "starts no session")
	awaitKeys := program.servedFile("orders")
	awaitKeys(200)
	conn, err := connectPostgres(t, address, secret)
	check(t, err)
	var rows int
	if err := conn.QueryRow(t.Context(), "SELECT count(*) FROM orders").Scan(&rows); err != nil || rows != 3 {
		t.Errorf("psql counts %d orders: %v", rows, err)
	}
	if _, err := conn.Exec(t.Context(), "SELECT * FROM payroll"); err == nil {
		t.Error("psql reads the payroll")
	}
	client := kadm.NewClient(kafka(t, p, kgo.SASL(scram.Auth{User: ann, Pass: secret}.AsSha256Mechanism())))
	awaitTopics(t, client, "orders totals")

	// Other groups apply to all that is open.
	idp.set("u1", ann, "hr")
	session.await("GET /api/v1/topics/orders", 403, "")
	program.await("GET /api/v1/topics/payroll", 200, "")
	awaitTopics(t, client, "payroll")
	awaitClosed(t, conn)
	awaitKeys(403)
	admin.await("GET /views/totals", "may no longer read")

	// A removed user loses everything.
	awaitKeys = program.servedFile("payroll")
	awaitKeys(200)
	conn, err = connectPostgres(t, address, secret)
	check(t, err)
	idp.remove("u1")
	session.await("GET /api/v1/topics", 401, "")
	program.await("GET /api/v1/topics", 401, "")
	awaitClosed(t, conn)
	awaitKeys(403)
	admin.await("GET /views/totals", "must sign in again")

	// Her passwords and her view return with her, but not her old session.
	idp.set("u1", ann, "Data Analysts")
	b.visit("/account")
	b.signIn("u1")
	b.see("#passwords td", markup)
	program.await("GET /api/v1/topics/orders", 200, "")
	session.await("GET /api/v1/topics", 401, "")
	admin.awaitNone("GET /views/totals", "its owner")

	awaitKeys = program.servedFile("orders")
	conn, err = connectPostgres(t, address, secret)
	check(t, err)
	b.click("#passwords button", "Revoke")
	b.submit("#remove")
	b.see(".empty", "No passwords yet")
	program.await("GET /api/v1/topics", 401, "")
	awaitClosed(t, conn)
	awaitKeys(403)

	session.value = b.cookies()
	session.await("GET /api/v1/topics", 200, "")
	b.click("#logout", "Log out")
	session.await("GET /api/v1/topics", 401, "")

	logs := p.Brokers[0].Logs() + p.Brokers[1].Logs()
	if suspensions := strings.Count(logs, "suspended a user"); suspensions != 1 || strings.Contains(logs, secret) {
		t.Errorf("the logs have %d suspensions, or the password:\n%s", suspensions, logs)
	}
}

func awaitTopics(t *testing.T, client *kadm.Client, want string) {
	t.Helper()
	poll := time.Tick(50 * time.Millisecond)
	redistest.Eventually(t, "Kafka's client to list "+want, func() bool {
		<-poll
		topics, err := client.ListTopics(t.Context())
		return err == nil && strings.Join(topics.Names(), " ") == want
	})
}

func TestWhileTheProviderIsDownLocalUsersLogInAndOthersKeepTheirAccess(t *testing.T) {
	p, _, idp := startWithProvider(t, harness.Profile{Args: []string{"--korvet.console.oidc.check-interval=1s"}})
	broker := p.Brokers[0]
	idp.set("u1", ann, "platform")
	b := openBrowser(t, broker)
	b.visit("/users")
	b.signIn("u1")
	b.see("tr", "single sign-on")
	secret, _ := b.createPassword("Grafana")
	program := withPassword(t, broker, ann, secret)

	idp.setDown(true)
	broker.Restart()
	redistest.Eventually(t, "a failed check", func() bool { return strings.Contains(broker.Logs(), "cannot check users") })
	program.await("GET /api/v1/users", 200, "")

	b.Browser().MustSetCookies()
	b.visit("/brokers")
	b.click("#sign-on", "Sign in")
	b.see("#sign-on-problem", "single sign-on does not work at the moment")
	b.submit("#login", "user", "admin", "password", password)
	b.see("h1", "Brokers")

	idp.remove("u1")
	idp.setDown(false)
	program.await("GET /api/v1/users", 401, "")
}

func TestASignInNeverTakesAnotherUsersName(t *testing.T) {
	p, admin, idp := startWithProvider(t, harness.Profile{})
	admin.allow("User:"+ann, "READ", "payroll")
	idp.set("u1", ann)
	idp.set("u2", ann)
	idp.set("u3", "admin")
	idp.set("u4", "bob@example.com")
	idp.state.Accounts["u4"]["email_verified"] = false
	idp.set("u5", "")

	b := openBrowser(t, p.Brokers[0])
	b.visit("/login")
	b.signIn("u1")
	b.see("aside", "Logged in as "+ann)
	b.visit("/login")
	for login, problem := range map[string]string{
		"u2": "belongs to another account", "u3": "the user admin has a password", "u4": "is not verified",
		"u5": "no claim email", "u6": "access_denied no such <b>account</b>",
	} {
		b.signIn(login)
		b.see("#sign-on-problem", problem)
	}

	// A link with somebody else's code signs nobody in.
	b.visit("/login/callback?state=ABC&code=stolen&error_description=call+this+number")
	b.see("#sign-on-problem", "has expired, or has begun in another browser")

	// The address passes to the newcomer only with a decision about its rights.
	admin.expect("DELETE /users/"+ann, 409, `would inherit READ on TOPIC \"payroll\"`)
	admin.expect("DELETE /users/"+ann+"?acls=delete", 200)
	b.signIn("u2")
	b.see("aside", "Logged in as "+ann)
	visitor{t, p.Brokers[0], "Cookie", b.cookies()}.await("GET /api/v1/topics/payroll", 403, "")
}

func TestAccountsWaitForTheStorageFormat(t *testing.T) {
	p, _, _ := startWithProvider(t, harness.Profile{})
	broker := p.Brokers[0]
	broker.Stop()
	p.Redis.Do("HSET", "korvet:meta", "format", "8")
	broker.Launch()
	broker.AwaitReady()

	resp, _ := fetch(t, broker, `POST /api/v1/session {"user":"admin","password":"`+password+`"}`)
	session := visitor{t, broker, "Cookie", resp.Cookies()[0].Name + "=" + resp.Cookies()[0].Value}
	session.await(`POST /api/v1/account/passwords {"label":"psql"}`, 409, "korvet upgrade")
	session.await("GET /login/sso", 409, "korvet upgrade")
}

// The next check begins at a multiple of five minutes.
func TestARemovedUserLosesAccessWithTheDefaultInterval(t *testing.T) {
	p, _, idp := startWithProvider(t, harness.Profile{})
	idp.set("u1", ann)
	b := openBrowser(t, p.Brokers[0])
	b.visit("/login")
	b.signIn("u1")
	b.see("aside", "Logged in as "+ann)
	cookies := b.cookies()

	idp.remove("u1")
	for poll, giveUp := time.Tick(time.Second), time.After(10*time.Minute); ; {
		if resp, _ := fetch(t, p.Brokers[0], "GET /api/v1/topics", "Cookie", cookies); resp.StatusCode == 401 {
			return
		}
		select {
		case <-poll:
		case <-giveUp:
			t.Fatal("the session goes on")
		}
	}
}
