package tiered

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

// laptop runs commands in an empty home directory, without settings.
type laptop struct {
	t    *testing.T
	home string
}

// try reports whether a command exits with code and prints all texts.
func (l laptop) try(input, line string, code int, texts ...string) (out string, ok bool) {
	cmd := exec.CommandContext(l.t.Context(), harness.Binary(l.t), strings.Fields(line)...)
	cmd.Dir = l.home
	cmd.Env = []string{"HOME=" + l.home}
	cmd.Stdin = strings.NewReader(input)
	raw, _ := cmd.CombinedOutput() // The exit code is compared.

	out = string(raw)
	lacks := func(text string) bool { return !strings.Contains(out, text) }
	return out, cmd.ProcessState.ExitCode() == code && !slices.ContainsFunc(texts, lacks)
}

func (l laptop) expect(line string, code int, texts ...string) string {
	l.t.Helper()
	out, ok := l.try("", line, code, texts...)
	if !ok {
		l.t.Errorf("korvet %s should exit with %d and print %q:\n%s", line, code, texts, out)
	}
	return out
}

func TestARewriteDoesNotWaitForTheNextTick(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	store := "--korvet.storage.remote.path=file://" + t.TempDir()
	broker := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: []string{
		store, "--korvet.storage.worker.tick-interval=1h", "--korvet.storage.worker.lease-duration=2h",
	}})
	user, viaBroker := laptop{t, t.TempDir()}, " -b "+broker.Addr

	user.expect("topics create trips --table json --config remote.storage.iceberg.target.lag.ms=1000"+viaBroker, 0)
	if out, ok := user.try(`{"city":"Rome"}`, "produce trips"+viaBroker, 0); !ok {
		t.Fatal(out)
	}
	redistest.Eventually(t, "the copy", func() bool {
		_, ok := user.try("", "tables verify trips"+viaBroker, 0, "1 file and 1 row")
		return ok
	})

	user.expect("tables rewrite trips --timeout 2m"+viaBroker, 0, "rewrote 1 file")
	user.expect("tables rewrite trips --timeout 2m --korvet.redis.uri="+redis.URI()+" "+store, 0, "rewrote 1 file")
}

func TestAProfileIsEnoughOnASecuredClusterAndItsACLsApply(t *testing.T) {
	t.Parallel()
	ca, redis := securitytest.NewCA(t), redistest.Start(t)
	cert, key := ca.Issue("broker")
	password := securitytest.WriteFile(t, "a-long-password")
	for _, user := range []string{"admin", "ann"} {
		harness.Command(t, "users", "create", user, "--password-file", password, "--redis-uri", redis.URI())
	}
	store := "--korvet.storage.remote.path=file://" + t.TempDir()
	broker := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: []string{
		store, "--korvet.storage.worker.enabled=false",
		"--korvet.broker.tls=true", "--korvet.broker.cert-file=" + cert, "--korvet.broker.key-file=" + key,
		"--korvet.broker.sasl.enabled=true", "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:admin",
	}})
	harness.StartWorker(t, redis, store, "--korvet.storage.worker.tick-interval=100ms")

	admin, ann := laptop{t, t.TempDir()}, laptop{t, t.TempDir()}
	profile := "profile create prod -b " + broker.Addr + " --schema-registry http://" + broker.HTTPAddr +
		" --tls-ca-file " + ca.File + " --sasl-password-file " + password + " --sasl-username "
	admin.expect(profile+"admin", 0)
	ann.expect(profile+"ann", 0)

	admin.expect("topics create trips salaries --table json --config remote.storage.iceberg.target.lag.ms=1000", 0)
	for topic, value := range map[string]string{"trips": `{"city":"Rome"}`, "salaries": "not JSON"} {
		if out, ok := admin.try(value, "produce "+topic, 0); !ok {
			t.Fatal(out)
		}
		redistest.Eventually(t, "the table of "+topic, func() bool {
			_, ok := admin.try("", "tables verify "+topic, 0, "1 file and 1 row")
			return ok
		})
	}

	admin.expect("doctor", 0, "this broker has run the checks", "columns: salaries", "connected to broker 0")
	admin.expect("topics stats trips --json", 0, `"redis_bytes"`, redis.Addr())
	admin.expect("tables rewrite trips", 0, "rewrote 1 file")
	admin.expect("upgrade", 0, "(profile prod)", "is already")

	// Each refusal is followed by the one ACL that ends it.
	allow := func(what string) { admin.expect("acls add --allow-principal User:ann --operation "+what, 0) }
	ann.expect("tables verify trips", 1, "needs READ on this TOPIC")
	ann.expect("topics stats trips", 1, "TOPIC_AUTHORIZATION_FAILED")
	allow("read --topic trips")
	ann.expect("tables verify trips", 0, "0 problems")
	if out := ann.expect("topics stats trips --json", 0, `"redis_bytes"`); strings.Contains(out, redis.Addr()) {
		t.Errorf("a reader learns the address of Redis:\n%s", out)
	}

	ann.expect("tables rewrite trips", 1, "needs ALTER on this TOPIC")
	ann.expect("tables rewrite missing", 1, "needs ALTER on this TOPIC")
	allow("alter --topic trips")
	ann.expect("tables rewrite trips", 0, "rewrote 1 file")

	ann.expect("doctor", 0, "are not checked", "needs DESCRIBE_CONFIGS on this CLUSTER", "connected to broker 0")
	allow("describe_configs --cluster")
	if out := ann.expect("doctor", 0, "checks passed", "are left out"); strings.Contains(out, "salaries") {
		t.Errorf("the doctor names a topic that ACLs hide:\n%s", out)
	}

	ann.expect("upgrade --dry-run", 1, "needs ALTER on this CLUSTER")
	ann.expect("upgrade", 1, "needs ALTER on this CLUSTER")
	allow("alter --cluster")
	ann.expect("upgrade", 0, "is already")
}
