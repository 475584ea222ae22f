package production

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

// redisFlags turns "uri=x cluster=true" into flags.
func redisFlags(settings string) (flags []string) {
	for setting := range strings.FieldsSeq(settings) {
		flags = append(flags, "--korvet.redis."+setting)
	}
	return flags
}

// expectRefusedStart checks that a broker exits with a message.
func expectRefusedStart(t *testing.T, settings, message string) {
	t.Helper()
	out, code := runCommand(t, redisFlags(settings), "server", "--korvet.broker.host=127.0.0.1", "--korvet.broker.port=0", "--korvet.http.host=127.0.0.1", "--korvet.http.port=0")
	if code != 1 || !strings.Contains(out, message) {
		t.Errorf("with %s the broker exits with %d, want %q:\n%s", settings, code, message, out)
	}
}

func passwordFile(t *testing.T, password string) string {
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func produceThrough(t *testing.T, redis *redistest.Server, settings string) {
	t.Helper()
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: redisFlags(settings)})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 4, Value: hexValues(100)}
	job.Create(t, "min.insync.replicas=2")
	job.Produce(t, 1e4)
	job.Verify(t)
}

// korvetUser is the user that the reference recommends.
var korvetUser = strings.Fields("ACL SETUSER korvet on >secret ~korvet:* +@all -@dangerous +info")

func TestWrongKindOfRedisNamesTheSettingToUse(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several Redis servers")
	}
	t.Parallel()
	d := redistest.StartSentinel(t, redistest.Spec{Replicas: 1})
	sentinel, primary, replica := d.Sentinels[0], d.Servers()[0], d.Servers()[1]
	node := redistest.StartShards(t, redistest.Spec{Shards: 2}).Servers()[0]
	primary.Do(korvetUser...)
	sentinel.Text("ACL", "SETUSER", "watcher", "on", ">other", "allchannels", "+info", "+subscribe", "+sentinel|master", "+sentinel|get-master-addr-by-name")
	via := "sentinel.master=korvet sentinel.nodes="
	watcher := via + sentinel.Addr() + " sentinel.username=watcher "
	for settings, message := range map[string]string{
		"uri=" + node.URI():                                   "set korvet.redis.cluster=true",
		"uri=" + sentinel.URI():                               "list it in korvet.redis.sentinel.nodes",
		"cluster=true uri=" + sentinel.URI():                  "list it in korvet.redis.sentinel.nodes",
		"cluster=true uri=" + primary.URI():                   "set korvet.redis.cluster=false",
		via + primary.Addr():                                  "name this server in korvet.redis.uri",
		via + node.Addr():                                     "set korvet.redis.cluster=true",
		"sentinel.master=x sentinel.nodes=" + sentinel.Addr(): "correct korvet.redis.sentinel.master",
		watcher + "sentinel.password=wrong":                   "korvet.redis.sentinel.password",
	} {
		expectRefusedStart(t, settings, message)
	}
	worker := harness.StartWorker(t, replica) // it waits, because a failover may be under way
	redistest.Eventually(t, "advice about the replica", func() bool { return strings.Contains(worker.Logs(), "korvet.redis.sentinel.master") })

	produceThrough(t, replica, watcher+"replicas=1 username=korvet password=secret sentinel.password-file="+passwordFile(t, "other"))
	if !strings.Contains(primary.Text("CLIENT", "LIST"), "user=korvet") || !strings.Contains(sentinel.Text("CLIENT", "LIST", "TYPE", "pubsub"), "user=watcher") {
		t.Error("the broker did not log in to both with their own users")
	}
}

func TestRedisWithAPrivateCAAndClientCertificates(t *testing.T) {
	t.Parallel()
	ca, port := securitytest.NewCA(t), strconv.Itoa(redistest.FreePort(t))
	serverCert, serverKey := ca.Issue("redis")
	cert, key := ca.Issue("korvet")
	redis := redistest.Start(t, "--tls-port", port, "--tls-cert-file", serverCert, "--tls-key-file", serverKey, "--tls-ca-cert-file", ca.File)
	redis.Do(korvetUser...)
	uri := "uri=rediss://korvet@127.0.0.1:" + port + " password-file=" + passwordFile(t, "secret")
	trust, identity := " trust-cert-file="+ca.File, " cert-file="+cert+" key-file="+key
	for settings, message := range map[string]string{
		identity: "korvet.redis.trust-cert-file",
		trust:    "connect to Redis",
		trust + identity + " tls-server-name=other": "not other",
	} {
		if out, passed := checkRedis(t, slices.Concat(redisFlags(uri), redisFlags(settings))...); passed || !strings.Contains(out, message) {
			t.Errorf("with%s, redis check passed: %v, want %q\n%s", settings, passed, message, out)
		}
	}
	produceThrough(t, redis, uri+trust+identity)
}
