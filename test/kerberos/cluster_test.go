package kerberos

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	topic = "logins"
	// application is a principal that the rules map to the user shop-web, who may write to the topic.
	application = "Shop/web"
)

// cluster is a broker with Kerberos and ACLs. The HTTP port takes the password of its super user, admin.
type cluster struct {
	*harness.Broker
	t            *testing.T
	kdc          *harness.KDC
	address      string // with the host of the broker's principal
	brokerKeytab string
	clientKeytab string // of admin, application and guest
	cache        string // the default ticket cache of all clients
}

func startCluster(t *testing.T, flags ...string) *cluster {
	c := &cluster{t: t, kdc: harness.StartKDC(t), cache: filepath.Join(t.TempDir(), "cache")}
	t.Setenv("KRB5_CONFIG", c.kdc.Config)
	t.Setenv("KRB5CCNAME", "FILE:"+c.cache)
	c.brokerKeytab = c.kdc.AddPrincipals(service)
	c.clientKeytab = c.kdc.AddPrincipals("admin", application, "guest")

	redis := redistest.Start(t)
	harness.CreateUser(t, redis, "admin", "password")
	c.Broker = harness.Start(t, harness.Options{Own: true, Redis: redis, Args: append([]string{
		"--korvet.broker.advertised-host=localhost", "--korvet.http.anonymous-metrics",
		"--korvet.broker.sasl.enabled", "--korvet.broker.sasl.mechanisms=GSSAPI",
		"--korvet.broker.sasl.kerberos.keytab-file=" + c.brokerKeytab,
		"--korvet.broker.sasl.kerberos.principal-to-local-rules=RULE:[2:$1-$2]/L,DEFAULT",
		"--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
	}, flags...)})
	c.address = strings.Replace(c.Addr, "127.0.0.1", "localhost", 1)
	t.Setenv("KORVET_SCHEMA_REGISTRY", c.URL(""))

	c.admin("topics", "create", topic, "--partitions", "1")
	c.admin("acls", "add", "--allow-principal", "User:shop-web", "--operation", "write", "--topic", topic)
	return c
}

func (c *cluster) admin(args ...string) string {
	c.t.Helper()
	return harness.Command(c.t, append(args, "-b", c.address, "--sasl-keytab-file", c.clientKeytab)...)
}

func (c *cluster) wantRecords(want ...string) {
	c.t.Helper()
	got := c.admin("consume", topic, "--from-beginning", "--exit-at-end")
	for _, value := range want {
		if !strings.Contains(got, value) {
			c.t.Errorf("%s is not among the records:\n%.500s", value, got)
		}
	}
}

// javaProperties writes a file for the Java client, which leaves the mechanism at its default.
func (c *cluster) javaProperties(clientID, loginOptions string) string {
	return securitytest.WriteFile(c.t, fmt.Sprintf(`client.id=%s
bootstrap.servers=%s
security.protocol=SASL_PLAINTEXT
sasl.kerberos.service.name=kafka
sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required \
  %s;
`, clientID, c.address, loginOptions))
}

func (c *cluster) withKeytab(principal string) string {
	return fmt.Sprintf(`useKeyTab=true storeKey=true keyTab=%q principal="%s@%s"`, c.clientKeytab, principal, c.kdc.Realm)
}

// produceJava produces the client id of each properties file.
func (c *cluster) produceJava(files ...string) error {
	cmd := java(c.t, append([]string{"-Djava.security.krb5.conf=" + c.kdc.Config, "../clients/testdata/Logins.java"}, files...)...)
	_, err := run(c.t, "", cmd.Path, cmd.Args[1:]...)
	return err
}

// produceKcat logs in with the default ticket cache.
func (c *cluster) produceKcat(value string) error {
	// -E keeps kcat going if it first tries the IPv6 address of localhost.
	_, err := run(c.t, value+"\n", "kcat", "-P", "-E", "-b", c.address, "-t", topic,
		"-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.kerberos.min.time.before.relogin=0", "-X", "message.timeout.ms=10000")
	return err
}

func java(t *testing.T, args ...string) *exec.Cmd {
	return exec.CommandContext(t.Context(), "java", append([]string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(harness.Clients(t), "java", "lib", "*")}, args...)...)
}

// run returns a program's output, which is also part of its error.
func run(t *testing.T, input, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(input)

	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%.3000s", program, err, out)
	}
	return string(out), err
}

func awaitLog(t *testing.T, b *harness.Broker, text string) {
	t.Helper()
	redistest.Eventually(t, "the log to have "+text, func() bool { return strings.Contains(b.Logs(), text) })
}
