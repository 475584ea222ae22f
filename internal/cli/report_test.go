package cli

import (
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func TestABrokerReportsWhatItsSettingsShow(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s, settings := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.console.enabled=false",
		"--korvet.storage.remote.path=file://"+t.TempDir(), "--korvet.storage.worker.tick-interval=100ms")
	s.expect("", "topics create trips --table json --config remote.storage.iceberg.target.lag.ms=1000", exitOK)
	s.expect(`{"city":"Rome"}`, "produce trips", exitOK)

	changing := regexp.MustCompile(`"(heartbeat_age_ms|used_bytes)": \d+|\d+s ago|[\d.]+ MB +`)
	for line, want := range map[string]string{
		"tables list": "live", "tables describe trips": "city", "cluster info --partitions": s.address,
	} {
		for _, line := range []string{line, line + " --json"} {
			var last output
			eventually(t, "the same output of "+line+":\n", &last, func() bool { // The worker is changing the table.
				asked := s.expect("", line+" -b "+s.address, exitOK)
				read := s.expect("", line+" "+strings.Join(settings, " "), exitOK)
				last.text.Reset()
				last.text.WriteString(asked + read)
				return strings.Contains(asked, want) &&
					changing.ReplaceAllString(asked, "") == changing.ReplaceAllString(read, "")
			})
		}
	}

	s.expect("", "tables describe missing -b "+s.address, exitError, "no table or tiered topic named missing")
	s.expect("", "tables list --no-redis -b "+s.address, exitUsage, "--no-redis")
	s.expect("", "cluster info --config korvet.yml -b "+s.address, exitUsage, "not both")
}

func TestReportsFollowTheCallersACLs(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ca := securitytest.NewCA(t)
	cert, key := ca.Issue("localhost")
	redis := "--korvet.redis.uri=" + redistest.Start(t).URI()
	for _, user := range []string{"admin", "ann"} {
		shell{t: t}.expect("a-password", "users create --password-stdin "+user+" "+redis, exitOK)
	}
	s, _ := startShell(t, redis, "--korvet.storage.remote.path=file://"+t.TempDir(),
		"--korvet.broker.tls=true", "--korvet.broker.cert-file="+cert, "--korvet.broker.key-file="+key,
		"--korvet.broker.sasl.enabled=true", "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:admin")
	login := " -b " + s.address + " --tls-ca-file " + ca.File +
		" --sasl-password-file " + securitytest.WriteFile(t, "a-password") + " --sasl-username "
	admin, ann := login+"admin", login+"ann"

	s.expect("", "topics create trips salaries --table json"+admin, exitOK)
	s.expect("", "acls add --allow-principal User:ann --operation read --topic trips"+admin, exitOK)
	s.expect("", "tables list"+admin, exitOK, "trips", "salaries")
	s.expect("", "tables describe trips"+ann, exitOK, "topic trips")
	s.expect("", "tables describe salaries"+ann, exitError, "there is no table")
	s.expect("", "cluster info"+ann, exitError, "CLUSTER_AUTHORIZATION_FAILED")

	s.expect("", "acls add --allow-principal User:ann --operation describe_configs --topic salaries"+admin, exitOK)
	s.expect("{}", "produce salaries --dry-run"+ann, exitOK, "not checked against .*ask the broker.*TOPIC_AUTHORIZATION_FAILED")

	s.expect("", "acls add --allow-principal User:ann --operation describe --cluster"+admin, exitOK)
	for _, line := range []string{"tables list", "cluster info"} {
		out := s.expect("", line+ann, exitOK, "trips")
		if strings.Contains(out, "salaries") {
			t.Errorf("%s names a topic that ACLs hide:\n%s", line, out)
		}
	}

	expectChangesDenied(t, ann)
}

// expectChangesDenied sends the requests for changes, which the commands do not get to without the ACLs.
func expectChangesDenied(t *testing.T, login string) {
	var f connection.Flags
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.Define(flags)
	if err := flags.Parse(strings.Fields(login)); err != nil {
		t.Fatal(err)
	}
	e := &process.Env{Err: io.Discard}
	connection.ResolveAll(e, flags)
	client, err := f.Connect(t.Context(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	if err := kafkaadmin.ChangeRewrite(t.Context(), client, "trips", false, new(any)); !kafkaadmin.IsDenied(err) {
		t.Errorf("a rewrite without ALTER on the topic: %v", err)
	}
	if err := kafkaadmin.Upgrade(t.Context(), client, metadata.NewestFormat, time.Minute); !kafkaadmin.IsDenied(err) {
		t.Errorf("an upgrade without ALTER on the cluster: %v", err)
	}
}
