package readers_test

import (
	"fmt"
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
