package postgres

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

const password = "correct horse"

// logIn connects without TLS if config is nil.
func logIn(t *testing.T, b *harness.Broker, user, password string, config *tls.Config) (client, error) {
	t.Helper()
	options, err := pgx.ParseConfig(urlOf(t, b) + "?sslmode=disable")
	check(t, err)
	options.User, options.Password = user, password
	if config != nil {
		options.TLSConfig = config.Clone()
		options.TLSConfig.ServerName = "localhost"
	}

	conn, err := pgx.ConnectConfig(t.Context(), options)
	if err == nil {
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
	}
	return client{conn, t}, err
}

// awaitLogin waits until a broker knows a user.
func awaitLogin(t *testing.T, b *harness.Broker, user string, config *tls.Config) (c client) {
	t.Helper()
	redistest.Eventually(t, "the login of "+user, func() bool {
		var err error
		c, err = logIn(t, b, user, password, config)
		return err == nil
	})
	return c
}

func addAdmin(t *testing.T, p *harness.Production, config *tls.Config) *kgo.Client {
	harness.CreateUser(t, p.Redis, "admin", password)
	for _, b := range p.Brokers {
		awaitLogin(t, b, "admin", config)
	}
	return kafka(t, p, kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha256Mechanism()))
}

func setPassword(t *testing.T, admin *kgo.Client, user, password string, mechanism kadm.ScramMechanism) {
	t.Helper()
	changed, err := kadm.NewClient(admin).AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: mechanism, Iterations: 4096, Password: password}})
	check(t, err)
	check(t, changed.Error())
}

func TestUsersHaveTheirRightsWhileTheyLast(t *testing.T) {
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true, Args: settings(t, "--korvet.sql.enabled=true",
		"--korvet.http.anonymous-metrics", "--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")})
	b := p.Brokers[1]
	admin := addAdmin(t, p, nil)
	for _, topic := range []string{"trips", "visible", "salaries"} {
		createTable(t, admin, topic, `{"`+topic+`_id":7}`)
	}

	grant := func(topic string, op kadm.ACLOperation) *kadm.ACLBuilder {
		acl := kadm.NewACLs().Allow("User:ann").AllowHosts("127.0.0.1").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(op)
		_, err := kadm.NewClient(admin).CreateACLs(t.Context(), acl)
		check(t, err)
		return acl
	}
	grant("visible", kadm.OpDescribe)
	readTrips := grant("trips", kadm.OpRead)
	setPassword(t, admin, "ann", password, kadm.ScramSha256)
	ann := awaitLogin(t, b, "ann", nil)

	const read = "SELECT trips_id FROM trips"
	redistest.Eventually(t, "the right", func() bool { return ann.answer(read) == "[[7]]" })
	ann.expect("42501", "SELECT * FROM visible")
	ann.expect("42P01", "SELECT * FROM salaries")
	ann.expect("42P01", "SELECT * FROM copied.salaries")
	ann.expect("[[trips_id]]", `SELECT DISTINCT column_name FROM information_schema.columns WHERE column_name LIKE '%\_id'`)

	_, err := kadm.NewClient(admin).DeleteACLs(t.Context(), readTrips)
	check(t, err)
	redistest.Eventually(t, "the end of the right", func() bool { return ann.answer(read) == "42P01" })

	for _, user := range []string{"ann", "nobody"} {
		_, err := logIn(t, b, user, "wrong", nil)
		contains(t, err, fmt.Sprintf("password authentication failed for user %q (SQLSTATE 28P01)", user))
	}
	if !strings.Contains(b.Logs(), "listener=postgres") {
		t.Error("the failed logins were not logged")
	}

	// The first connection is idle, and the second runs a query.
	setPassword(t, admin, "ann", "another", kadm.ScramSha256)
	_, err = ann.WaitForNotification(t.Context())
	contains(t, err, "57P01")

	setPassword(t, admin, "bob", password, kadm.ScramSha256)
	bob := awaitLogin(t, b, "bob", nil)
	ended := make(chan string)
	go func() { ended <- bob.answer(endless, pgx.QueryExecModeExec) }()
	awaitMetric(t, b, "korvet_sql_running_queries", 1)
	_, err = kadm.NewClient(admin).AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "bob", Mechanism: kadm.ScramSha256}}, nil)
	check(t, err)
	if code := <-ended; code != "57P01" {
		t.Errorf("a deleted user's query ends with %s", code)
	}

	// Without TLS, nobody is asked for the password itself.
	setPassword(t, admin, "carl", password, kadm.ScramSha512)
	redistest.Eventually(t, "the reason in the log", func() bool {
		_, err := logIn(t, b, "carl", password, nil)
		contains(t, err, "28P01")
		return strings.Contains(b.Logs(), "no credential for this mechanism")
	})
}

func TestThePortHasTheTLSOfTheHTTPPort(t *testing.T) {
	ca := securitytest.NewCA(t)
	cert, key := ca.Issue("broker")
	redis := redistest.Start(t)
	args := settings(t, "--korvet.sql.enabled=true", "--korvet.storage.remote.path=file://"+t.TempDir(), "--korvet.broker.sasl.enabled",
		"--korvet.http.tls", "--korvet.http.cert-file="+cert, "--korvet.http.key-file="+key, "--korvet.http.trust-cert-file="+ca.File)
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: args, HTTPS: ca.ClientConfig()})
	admin := addAdmin(t, &harness.Production{Redis: redis, Brokers: []*harness.Broker{b}}, ca.ClientConfig())

	_, err := logIn(t, b, "admin", password, nil)
	contains(t, err, "requires TLS")

	setPassword(t, admin, "carl", password, kadm.ScramSha512)
	awaitLogin(t, b, "carl", ca.ClientConfig()).expect("[[carl]]", "SELECT current_user")
	_, err = logIn(t, b, "carl", "wrong", ca.ClientConfig())
	contains(t, err, "28P01")

	certified, err := logIn(t, b, "CN=dora", "", ca.MutualConfig("dora"))
	check(t, err)
	certified.expect("[[1]]", "SELECT 1")
	_, err = logIn(t, b, "admin", "wrong", ca.MutualConfig("dora"))
	contains(t, err, "28P01")

	b.Stop()
	b.AddArgs("--korvet.http.client-auth-required")
	b.Restart()
	_, err = logIn(t, b, "admin", password, ca.ClientConfig())
	contains(t, err, "requires a valid client certificate")
	awaitLogin(t, b, "admin", ca.MutualConfig("dora"))
}

func TestOtherMachinesAreServedIfAnonymousClientsAreAllowed(t *testing.T) {
	network := harness.NewNetwork(t, 1)
	b := harness.Start(t, harness.Options{
		Own: true, DataDir: t.TempDir(), Host: network.Host(0), Launcher: network.Launcher(0), Args: settings(t, "--korvet.sql.enabled=true"),
	})
	connect(t, urlOf(t, b)).expect("[[1]]", "SELECT 1")

	b.Stop()
	b.AddArgs("--korvet.sql.enabled=false")
	b.Restart()
	_, err := pgx.Connect(t.Context(), urlOf(t, b))
	contains(t, err, "SQL is off: korvet.sql.enabled is false")
}
