package cli

import (
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func startWithRegistry(t *testing.T) (_ shell, address string) {
	skipIfShort(t)
	t.Parallel()
	port := freePort(t)
	s, _ := startShell(t, "--korvet.http.port="+port, "--korvet.redis.uri="+redistest.Start(t).URI())
	return s, "127.0.0.1:" + port
}

func TestARefusedCommandChangesNothing(t *testing.T) {
	s, address := startWithRegistry(t)
	registry := " --schema-registry " + address
	s.expect(orderV1, "schemas register orders - --type avro"+registry, exitOK)
	s.expect(orderV2, "schemas register orders - --type avro"+registry, exitOK)
	s.expect("", "topics create t -p 3 -c schema.value.subject=orders -c schema.value.versions=2", exitOK)

	for _, flags := range []string{"--permanent", "--version 1 --version 2 --permanent", "--version 1 --version 7"} {
		s.expect("", "schemas delete orders "+flags+registry, exitError)
		s.expect("", "schemas list orders"+registry, exitOK, `orders +1 .*\norders +2 `)
	}
	s.expect("", "schemas delete orders --version 1 --permanent"+registry, exitOK, "Deleted 1 version")

	s.expect("", "topics alter t --partitions 2 --config retention.ms=1h", exitError, "INVALID_PARTITIONS")
	s.expect("", "topics describe t", exitOK, "retention: 7d\n")
}

func TestCommandsShowTheRetentionThatApplies(t *testing.T) {
	s, _ := startWithRegistry(t)
	const ignored = "retention.ms would have no effect.*cleanup.policy=compact,delete"
	s.expect("", "topics create users -c cleanup.policy=compact -c retention.ms=1d", exitError, ignored)
	s.expect("", "topics create users -c retention.ms=1y -c retention.bytes=forever", exitOK)
	s.expect("", "topics describe users", exitOK, "retention.ms=31536000000", "retention: 1y\n")

	s.expect("", "topics alter users -c cleanup.policy=compact", exitOK, "retention.ms has no effect")
	s.expect("", "topics describe users --all", exitOK, "retention: forever\n", "=31536000000 +# topic, without effect")
	s.expect("", "topics alter users -c retention.ms=1d", exitError, ignored)
	s.expect("", "migrate --plan --topic users --to copy --config retention.ms=1d", exitError, ignored)
	s.expect("", "topics alter users -c retention.ms=forever -c delete.retention.ms=forever", exitOK)
	s.expect("", "topics alter users -c local.retention.ms=1h", exitOK, "local.retention.ms has no effect")

	s.expect("", "topics alter users -c retention.ms=1d -c retention.bytes=1GB --append-config cleanup.policy=delete", exitOK)
	s.expect("", "topics describe users --json", exitOK, `"retention_ms": 86400000,\s+"retention_bytes": 1073741824`)
}

func TestCommandsRefuseNumbersThatAreNoTimes(t *testing.T) {
	s, _ := startWithRegistry(t)
	s.expect("a\n", "produce t", exitOK)
	for _, command := range []string{
		"topics trim t --before ", "consume t -e --from-time ", "consume t --until-time ", "consume t -e --filter timestamp>",
		"groups alter g --topic t --to-datetime ",
	} {
		s.expect("", command+"2027", exitUsage, "1970-01-01 00:00:02")
	}

	const typed, meant = "2026-01-31T09:00+01", "2026-01-31 08:00:00 UTC"
	s.expect("", "topics trim t --dry-run --before "+typed, exitOK, meant)
	s.expect("", "groups alter g --topic t --to-datetime "+typed, exitOK, meant)
}

func TestAllTopicsResetsPartitionsWithoutACommit(t *testing.T) {
	s, _ := startWithRegistry(t)
	s.expect("", "topics create t -p 3", exitOK)
	s.expect("", "groups create g --topic t:1", exitOK)

	s.prints("groups alter g --all-topics --to-current --export", "t,1,0\n")
	s.prints("groups alter g --all-topics --shift-by 0 --export", "t,1,0\n")
	s.prints("groups alter g --all-topics --to-latest --export", "t,0,0\nt,1,0\nt,2,0\n")
}

func TestKeysAreTypedWithoutTheirEncoding(t *testing.T) {
	s, address := startWithRegistry(t)
	s.expect(`"string"`, "schemas register users-key - --type avro --schema-registry "+address, exitOK)
	s.expect("", "topics create users -c cleanup.policy=compact", exitOK)
	s.expect("alice:Rome\n", "produce users -K : --key-subject users-key --schema-registry "+address, exitOK)
	s.expect("\xff:bytes\n", "produce users -K :", exitOK)

	s.prints("get users alice \xff --http "+address, "Rome\nbytes\n")
}
