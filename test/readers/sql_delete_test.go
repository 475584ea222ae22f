package readers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestSQLDeletesWithTheUsersKeyInsteadOfTheVendedOne(t *testing.T) {
	t.Parallel()
	server := storetest.Start(t)
	const vended = "--korvet.storage.remote.catalog.vended."
	store := harness.S3Settings(server, "")
	b := harness.Start(t, harness.Options{Own: true, Args: slices.Concat(store, []string{
		"--korvet.storage.worker.tick-interval=1s", vended + "enabled=true",
		vended + "access-key-id=" + storetest.ReaderKeyID, vended + "secret-access-key=" + storetest.ReaderSecret,
	})})

	s := newShell(t, b)
	s.run("", "topics", "create", "orders", "--table", "json", "--config", "remote.storage.iceberg.target.lag.ms=1000")
	s.run(strings.ReplaceAll(`{"n":1} {"n":2} {"n":3} {"n":4} {"n":5}`, " ", "\n"), "produce", "orders")
	redistest.Eventually(t, "the copy", func() bool {
		return s.run("", "sql", "--csv", "SELECT count(*) AS n FROM korvet.orders") == "n\n5\n"
	})

	const remove = "DELETE FROM korvet.orders WHERE n = "
	stranger := s.with("AWS_ACCESS_KEY_ID=other", "AWS_SECRET_ACCESS_KEY=other")
	s.expectFailure(1, "DuckDB had the key that the catalog vends", "sql", remove+"5")
	stranger.expectFailure(1, "needs a key that can write", "sql", remove+"5")

	writer := s.with("AWS_ACCESS_KEY_ID="+storetest.WriterKeyID, "AWS_SECRET_ACCESS_KEY="+storetest.WriterSecret)
	writer.run("", "sql", remove+"1")
	writer.run("FROM korvet.orders;\n"+remove+"(SELECT n FROM orders WHERE n = 2);\n", "sql")

	secret := fmt.Sprintf("CREATE SECRET (TYPE s3, KEY_ID '%s', SECRET '%s', ENDPOINT '%s', URL_STYLE 'path', USE_SSL false, REGION '%s');",
		storetest.WriterKeyID, storetest.WriterSecret, strings.TrimPrefix(server.Endpoint, "http://"), storetest.Region)
	s.run("", "sql", secret+remove+"3")

	operator := stranger
	for _, setting := range store {
		name, value, _ := strings.Cut(strings.TrimPrefix(setting, "--"), "=")
		operator = operator.with(strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(name)) + "=" + value)
	}
	operator.run("", "sql", remove+"4")

	if left := stranger.run("", "sql", "--csv", "SELECT n FROM korvet.orders"); left != "n\n5\n" {
		t.Errorf("the table has %q", left)
	}
}

// startWithFreshRecords returns a shell whose topic people has the ids 1 to 3, and is not due to be copied.
func startWithFreshRecords(t *testing.T) *shell {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.remote.path=file://" + t.TempDir()}})
	s := newShell(t, b)
	s.run("", "topics", "create", "people", "--table", "auto", "--partitions", "2",
		"--config", "remote.storage.iceberg.target.lag.ms=3600000")
	s.run(`{"id":1} {"id":2} {"id":3}`, "produce", "people", "--format", "documents")
	return s
}

func TestSQLDeletesRecordsThatWereNotCopiedYet(t *testing.T) {
	s := startWithFreshRecords(t)
	const remove = "DELETE FROM korvet.people WHERE id > 1;"
	unseen := filepath.Join(t.TempDir(), "unseen.sql")
	if err := os.WriteFile(unseen, []byte(remove), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ input, query string }{
		{query: remove},
		{input: "FROM korvet.people;\n" + remove},
		{query: "BEGIN; SELECT 1 FROM people; " + remove + " COMMIT;"},
		{query: `delete /* all */ from "korvet"."people" WHERE id > 1`},
		{input: ".read " + unseen + "\n"}, // As at the prompt, korvet does not see the statement.
	} {
		s.run(c.input, slices.DeleteFunc([]string{"sql", c.query}, func(arg string) bool { return arg == "" })...)
		if left := s.run("", "sql", "--csv", "SELECT id FROM people"); left != "id\n1\n" {
			t.Errorf("%+v has left %q", c, left)
		}
		s.run(`{"id":4} {"id":5}`, "produce", "people", "--format", "documents")
	}

	s.expectFailure(1, "delete from korvet.people", "sql", "DELETE FROM people")
}

func TestSQLRefusesADeleteThatWouldMissRecords(t *testing.T) {
	s := startWithFreshRecords(t)
	s.run("", "sql", "DELETE FROM korvet.people WHERE id = 1")
	s.run("", "topics", "alter", "people", "--config", "remote.log.copy.disable=true",
		"--config", "local.retention.ms=-2", "--config", "local.retention.bytes=-2")
	s.run(`{"id":4}`, "produce", "people")

	for _, statement := range []string{
		"DELETE FROM korvet.people WHERE id = 4", "DELETE FROM korvet.people WHERE id > 1", "TRUNCATE korvet.people",
	} {
		s.expectFailure(1, "remote.log.copy.disable is set", "sql", statement)
	}
	if left := s.run("", "sql", "--csv", "SELECT sum(id) AS ids FROM people"); left != "ids\n9\n" {
		t.Errorf("the table has %q", left)
	}
}

func TestSQLRefusesTimeTravelThatADeleteWouldGetWrong(t *testing.T) {
	s := startWithFreshRecords(t)
	const script = "DELETE FROM korvet.people WHERE id = 1; SET VARIABLE two = now(); DELETE FROM korvet.people WHERE id = 2; "
	const travel = "SELECT count(*) FROM korvet.people AT (TIMESTAMP => getvariable('two'));"
	s.expectFailure(1, "a command of its own", "sql", script+"BEGIN; FROM korvet.people; "+travel+" COMMIT;")
}

func TestSQLDeletesNothingFromAProtectedTopic(t *testing.T) {
	s := startWithFreshRecords(t)
	s.run("", "topics", "alter", "people", "--config", "deletion.protection.enable=true")
	s.expectFailure(1, "deletion.protection.enable=false", "sql", "DELETE FROM korvet.people WHERE id = 1")
}
