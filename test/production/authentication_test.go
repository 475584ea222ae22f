package production

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

func scramUser(name, password string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: name, Pass: password}.AsSha256Mechanism())
}

func clientOf(t *testing.T, addr string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.AllowAutoTopicCreation(), kgo.RecordDeliveryTimeout(time.Minute))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// expectCommand runs korvet with a password on standard input and checks its exit code and a part of its output.
func expectCommand(t *testing.T, password, args string, wantCode int, want string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), harness.Binary(t), strings.Fields(args)...)
	cmd.Stdin = strings.NewReader(password + "\n")
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != wantCode || !strings.Contains(string(out), want) {
		t.Fatalf("korvet %s: %v, want exit code %d and %q in:\n%s", args, err, wantCode, want, out)
	}
}

func parallelUnlessShort(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several processes")
	}
	t.Parallel()
}

func TestUsersTakeEffectOnEveryBroker(t *testing.T) {
	parallelUnlessShort(t)
	ca := securitytest.NewCA(t)
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true,
		Args: append(harness.TLSSettings(ca), "--korvet.broker.sasl.enabled", "--korvet.http.anonymous-metrics")})
	direct := " --password-stdin --redis-uri " + p.Redis.URI()
	expectCommand(t, "hunter1", "users create admin"+direct, 0, "Created user admin.")
	expectCommand(t, "other", "users create admin"+direct, 1, "already exists")
	expectCommand(t, "other", "users create admin --if-not-exists --json"+direct, 0, `"changed": false`)
	expectCommand(t, "", "users create bob"+direct, 2, "empty")
	expectCommand(t, "x", "users create ANONYMOUS"+direct, 2, "reserved")

	overTLS := kgo.DialTLSConfig(ca.ClientConfig())
	awaitLogin := func(name, password string, want error) {
		for _, b := range p.Brokers {
			redistest.Eventually(t, fmt.Sprint(name, "'s login to give ", want), func() bool {
				c := clientOf(t, b.Addr, overTLS, scramUser(name, password))
				defer c.Close()
				return errors.Is(c.Ping(t.Context()), want)
			})
		}
	}
	awaitLogin("admin", "hunter1", nil)
	asAdmin := fmt.Sprintf(" --bootstrap-server %s --tls-ca-file %s --sasl-username admin --sasl-password-file %s", p.Brokers[0].Addr, ca.File, securitytest.WriteFile(t, "hunter1\n"))
	expectCommand(t, "hunter2", "users create bob --password-stdin"+asAdmin, 0, "Created")
	expectCommand(t, "hunter3", "users set-password bob --password-stdin --mechanism scram-sha-256 --iterations 8192"+asAdmin, 0, "Changed")
	expectCommand(t, "", "users list"+asAdmin, 0, "bob    SCRAM-SHA-256  8192\n")
	awaitLogin("bob", "hunter3", nil)
	awaitLogin("bob", "hunter2", kerr.SaslAuthenticationFailed)

	other := p.Brokers[1]
	wrong := clientOf(t, other.Addr, overTLS, scramUser("bob", "hunter2")).Ping(t.Context())
	if unknown := clientOf(t, other.Addr, overTLS, scramUser("nobody", "hunter2")).Ping(t.Context()); unknown == nil || unknown.Error() != fmt.Sprint(wrong) {
		t.Errorf("an unknown user got %v, a wrong password %v", unknown, wrong)
	}
	if logs := other.Logs(); !strings.Contains(logs, `user=nobody reason="unknown user"`) || strings.Contains(logs, "hunter") {
		t.Error("the log lacks the failed login, or shows a password")
	}
	if n := other.Metric(`korvet_authentications_total{listener="default",mechanism="SCRAM-SHA-256",result="failed"}`); n < 3 {
		t.Errorf("%v failed logins were counted, want at least 3", n)
	}

	if err := clientOf(t, other.Addr, overTLS, scramUser("bob", "hunter3")).Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectCommand(t, "", "users delete bob"+asAdmin, 0, "Deleted")
	awaitPage(t, other, "/metrics", `error_type="user_deleted"`, true)
	awaitLogin("bob", "hunter3", kerr.SaslAuthenticationFailed)
}

func TestClientsStayOnTheirListener(t *testing.T) {
	parallelUnlessShort(t)
	ca, redis := securitytest.NewCA(t), redistest.Start(t)
	harness.CreateUser(t, redis, "alice", "secret")
	start := func(id int, flags ...string) string {
		flags = append(flags, "--korvet.broker.sasl.enabled", fmt.Sprint("--korvet.broker.id=", id))
		return harness.Start(t, harness.Options{Own: true, Redis: redis, Args: append(harness.TLSSettings(ca), flags...)}).Addr
	}
	var inside, outside []string
	for id := range 2 {
		addr, flags := harness.ListenerSettings(t, 0, "inside", "tls=false", "sasl.enabled=false")
		inside, outside = append(inside, addr), append(outside, start(id, flags...))
	}
	plain, secure := clientOf(t, inside[1]), clientOf(t, outside[1], kgo.DialTLSConfig(ca.ClientConfig()), scramUser("alice", "secret"))
	if _, err := kadm.NewClient(plain).CreateTopic(t.Context(), 64, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for c, want := range map[*kgo.Client][]string{plain: inside, secure: outside} {
		cluster, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(t.Context(), c)
		if err != nil || len(cluster.Brokers) != 2 {
			t.Fatalf("DescribeCluster: %+v, %v", cluster, err)
		}
		group := kadm.NewClient(c).FindGroupCoordinators(t.Context(), "g")["g"]
		for _, b := range append(cluster.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: group.NodeID, Host: group.Host, Port: group.Port}) {
			if got := fmt.Sprint(b.Host, ":", b.Port); got != want[b.NodeID] {
				t.Errorf("broker %d is at %s, want %s", b.NodeID, got, want[b.NodeID])
			}
		}
		for key := range 20 {
			if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte{byte(key)}}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	login := fmt.Sprintf(" --bootstrap-server %s --tls-ca-file %s --sasl-username alice --sasl-password-file %s", outside[0], ca.File, securitytest.WriteFile(t, "secret"))
	const plan = "migrate --plan --quick --topic t --to copy"
	expectCommand(t, "", plan+login+" --to-bootstrap-server "+inside[0], 0, "copy")
	expectCommand(t, "", plan+strings.ReplaceAll(login, " --", " --to-")+" --bootstrap-server "+inside[0], 0, "copy")
	expectCommand(t, "", "groups --list --json"+login, 0, "[]")
	expectCommand(t, "", "topics --list --bootstrap-server "+outside[0], 1, "no broker answers")

	start(2)
	redistest.Eventually(t, "partitions on the broker without the listener", func() bool {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), plain.SeedBrokers()[0])
		return err == nil && len(m.Brokers) == 2 && slices.ContainsFunc(m.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
			return p.ErrorCode == kerr.ListenerNotFound.Code && p.Leader == -1
		})
	})
}

type dialCounter struct{ atomic.Int32 }

func (c *dialCounter) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) { c.Add(1) }

func TestMutualTLSAndCertificateReload(t *testing.T) {
	parallelUnlessShort(t)
	ca, next := securitytest.NewCA(t), securitytest.NewCA(t)
	cert, key := ca.Issue("broker")
	b := harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.broker.tls", "--korvet.broker.cert-file=" + cert, "--korvet.broker.key-file=" + key, "--korvet.broker.trust-cert-file=" + ca.File,
		"--korvet.broker.client-auth-required", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:CN=admin", "--korvet.http.anonymous-metrics",
	}})
	ping := func(config *tls.Config) error {
		return clientOf(t, b.Addr, kgo.DialTLSConfig(config)).Ping(t.Context())
	}
	for name, want := range map[string]error{"admin": nil, "bob": kerr.TopicAuthorizationFailed} {
		if _, err := kadm.NewClient(clientOf(t, b.Addr, kgo.DialTLSConfig(ca.MutualConfig(name)))).CreateTopic(t.Context(), 1, 1, nil, name); !errors.Is(err, want) {
			t.Errorf("%s creates a topic: %v, want %v", name, err, want)
		}
	}
	if ping(ca.ClientConfig()) == nil {
		t.Error("a client without a certificate was served")
	}
	var dials dialCounter
	open := clientOf(t, b.Addr, kgo.DialTLSConfig(ca.MutualConfig("admin")), kgo.WithHooks(&dials)).SeedBrokers()[0]
	useOpen := func() {
		if _, err := open.Request(t.Context(), kmsg.NewPtrMetadataRequest()); err != nil || dials.Load() != 1 {
			t.Fatalf("the open connection: %v after %d dials", err, dials.Load())
		}
	}
	useOpen()

	nextCert, nextKey := next.Issue("broker")
	if err := os.Rename(nextCert, cert); err != nil {
		t.Fatal(err)
	}
	awaitPage(t, b, "/metrics", `korvet_tls_reload_failed{listener="default"} 1`, true)
	if err := ping(ca.MutualConfig("bob")); err != nil {
		t.Errorf("while the key does not match: %v", err)
	}
	if err := errors.Join(os.Rename(next.File, ca.File), os.Rename(nextKey, key)); err != nil {
		t.Fatal(err)
	}
	awaitPage(t, b, "/metrics", `korvet_tls_reload_failed{listener="default"} 0`, true)
	config := next.MutualConfig("bob")
	if err := ping(config); err != nil {
		t.Errorf("with the new authority: %v", err)
	}
	if config.Certificates = ca.MutualConfig("bob").Certificates; ping(config) == nil {
		t.Error("a certificate of the removed authority was accepted")
	}
	useOpen()
}

func TestACommandWithoutSettingsKeepsTheLastSuperUser(t *testing.T) {
	parallelUnlessShort(t)
	redis := redistest.Start(t, "--appendonly", "yes")
	harness.CreateUser(t, redis, "ann", "secret")
	harness.CreateUser(t, redis, "bob", "secret")
	harness.Start(t, harness.Options{Own: true, Redis: redis, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:ann;User:bob",
	}})

	expectCommand(t, "", "users delete ann --redis-uri "+redis.URI(), 0, "Deleted")
	expectCommand(t, "", "users delete bob --redis-uri "+redis.URI(), 1, "the last super user")
}
