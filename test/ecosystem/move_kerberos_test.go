package ecosystem_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAMoveLogsInToBothSidesWithKerberos(t *testing.T) {
	kdc := harness.StartKDC(t)
	t.Setenv("KRB5_CONFIG", kdc.Config)
	keytab := kdc.AddPrincipals("mover", "kafka/127.0.0.1")
	jaas := func(principal string) string {
		return fmt.Sprintf("sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "+
			"useKeyTab=true storeKey=true keyTab=%q principal=%q;\nsasl.kerberos.service.name=kafka\n", keytab, principal)
	}

	source := fmt.Sprint("127.0.0.1:", redistest.FreePort(t))
	startKafka(t, append(jvm("384m"), "-Djava.security.krb5.conf="+kdc.Config), strings.NewReplacer(
		"listeners=", "listeners=SASL_PLAINTEXT://"+source+",",
		"node.id=", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT\n"+
			"listener.name.sasl_plaintext.gssapi."+jaas("kafka/127.0.0.1")+"node.id="))
	target := harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.sasl.mechanisms=GSSAPI", "--korvet.broker.sasl.kerberos.keytab-file=" + keytab,
	}})
	t.Setenv("KORVET_SCHEMA_REGISTRY", target.URL(""))
	login := "--command-config=" + securitytest.WriteFile(t, "security.protocol=SASL_PLAINTEXT\n"+jaas("mover"))

	harness.Command(t, "topics", "create", "orders", "-b", source, login)
	produce := exec.Command(harness.Binary(t), "produce", "orders", "-b", source, login)
	produce.Stdin = strings.NewReader("first\n")
	if out, err := produce.CombinedOutput(); err != nil {
		t.Fatalf("produce: %v\n%s", err, out)
	}

	harness.Command(t, "migrate", "--run", "--keep-offsets", "--stop-when-caught-up", "--topics", "orders",
		"--bootstrap-server", source, login, "--to-bootstrap-server", target.Addr, "--to-sasl-keytab-file", keytab)
	if got := harness.Command(t, "consume", "orders", "--from-beginning", "--exit-at-end", "-b", target.Addr, login); got != "first\n" {
		t.Errorf("the target has %q", got)
	}
}
