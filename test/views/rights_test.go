package views

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/test/harness"
)

const password = "correct horse"

func startWithACLs(t *testing.T, args ...string) (admin *user) {
	admin = start(t, harness.Profile{Args: append(args, "--korvet.http.anonymous-metrics", "--korvet.broker.sasl.enabled",
		"--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")})
	return admin.addUser("admin")
}

func (u *user) addUser(name string) *user {
	harness.CreateUser(u.t, u.cluster.Redis, name, password)
	added := *u
	added.name = name
	added.password = password
	added.kafka = u.client(kgo.SASL(scram.Auth{User: name, Pass: password}.AsSha256Mechanism()))
	added.await("1", "SELECT 1")
	return &added
}

// grant returns a function that revokes the rights.
func (u *user) grant(to *user, topic string, operations ...kadm.ACLOperation) (revoke func()) {
	acl := kadm.NewACLs().Allow("User:" + to.name).AllowHosts("127.0.0.1").Topics(topic).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...)
	_, err := u.admin().CreateACLs(u.t.Context(), acl)
	check(u.t, err)
	return func() {
		_, err := u.admin().DeleteACLs(u.t.Context(), acl)
		check(u.t, err)
	}
}

func TestAViewRunsWithItsReadersRights(t *testing.T) {
	log := filepath.Join(t.TempDir(), "audit.log")
	admin := startWithACLs(t, "--korvet.audit.file="+log)
	ann := admin.addUser("ann")
	admin.createTable("orders", 1)
	admin.produce("orders", `{"id":1,"email":"a@example.com"}`)
	admin.run("CREATE VIEW ids AS SELECT id FROM orders WHERE email <> 'secret'", "CREATE MATERIALIZED VIEW shared AS FROM ids")

	ann.expect("", "SHOW VIEWS")
	ann.expectError("does not exist", "FROM ids")
	ann.expectError("does not exist", "DROP VIEW ids")
	admin.grant(ann, "ids", kadm.OpDescribe)
	ann.expectError("403", "FROM ids")
	admin.grant(ann, "ids", kadm.OpRead)
	ann.expectError("orders does not exist", "FROM ids")

	admin.grant(ann, "shared", kadm.OpRead)
	ann.expect("1", "FROM shared")
	for _, statement := range []string{
		"CREATE VIEW mine AS SELECT 1", "CREATE OR REPLACE VIEW ids AS SELECT 2 AS id", "DROP VIEW ids CASCADE", "ALTER VIEW ids RENAME TO mine",
		"COMMENT ON VIEW ids IS 'x'", "REFRESH MATERIALIZED VIEW shared", "ALTER MATERIALIZED VIEW shared SET (gauges = 'id')",
	} {
		ann.expectError("403", statement)
	}

	// The right to change a view does not let its dependents publish what their changer cannot read.
	admin.grant(ann, "ids", kadm.OpAlter, kadm.OpDelete)
	admin.grant(ann, "shared", kadm.OpAlter)
	ann.expectError("orders does not exist", "CREATE OR REPLACE VIEW ids AS SELECT email AS id FROM orders")
	ann.expectError("orders does not exist", "ALTER MATERIALIZED VIEW shared SET (gauges = 'id')")
	ann.expectError("which you may not drop", "DROP VIEW ids CASCADE")
	admin.grant(ann, "orders", kadm.OpRead)
	ann.expect("1", "FROM ids")

	entries, err := os.ReadFile(log)
	check(t, err)
	for _, want := range []string{`"object":"ids"`, `"object_type":"materialized_view"`, "WHERE email <>"} {
		if !strings.Contains(string(entries), want) {
			t.Errorf("the audit log lacks %s:\n%s", want, entries)
		}
	}
	if strings.Contains(string(entries), "secret") {
		t.Error("the audit log has a view's literal")
	}
}

func TestAMaterializedViewStopsWhenItsOwnerLosesARight(t *testing.T) {
	admin := startWithACLs(t)
	ann, bob := admin.addUser("ann"), admin.addUser("bob")
	admin.createTable("orders", 1)
	admin.produce("orders", `{"n":"1"}`)
	revoke := admin.grant(ann, "orders", kadm.OpRead)
	admin.grant(ann, "totals", kadm.OpCreate, kadm.OpRead)
	admin.grant(bob, "totals", kadm.OpRead)
	ann.run("CREATE MATERIALIZED VIEW totals WITH (refresh = '1s') AS SELECT sum(n::INT) AS n FROM orders")

	revoke()
	ann.awaitError("totals", "who may no longer read orders")
	admin.produce("orders", `{"n":"2"}`)
	admin.expectError("who may no longer read orders", "REFRESH MATERIALIZED VIEW totals")
	bob.expect("1", "FROM totals")
	admin.grant(ann, "orders", kadm.OpRead)
	bob.await("3", "FROM totals")

	// An error can quote a value of the source.
	admin.produce("orders", `{"n":"a@example.com"}`)
	ann.awaitError("totals", "a@example.com")
	if got := bob.state("totals").Error; got != "its refresh fails, and its owner ann can see why" {
		t.Errorf("a reader sees the error %q", got)
	}
	if strings.Contains(admin.broker.Logs(), "a@example.com") {
		t.Error("the broker's log has a value")
	}

	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		deleted, err := admin.admin().AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "ann", Mechanism: mechanism}}, nil)
		check(t, err)
		check(t, deleted.Error())
	}
	admin.expectError("who has been deleted", "REFRESH MATERIALIZED VIEW totals")
	admin.addUser("ann")
	admin.expectError("is not the present user of that name", "REFRESH MATERIALIZED VIEW totals")

	admin.run("CREATE OR REPLACE MATERIALIZED VIEW totals AS SELECT count(*) AS n FROM orders")
	bob.expect("3", "FROM totals")
}
