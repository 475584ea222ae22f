package msk

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/korvet-io/korvet/internal/cli/mskiam"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

const (
	iam   = "sasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "
	oauth = "sasl.mechanism=OAUTHBEARER\n" +
		"sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler\n" +
		"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
)

func (m *mockBroker) command(login string, args ...string) *exec.Cmd {
	return exec.Command(harness.Binary(m.t), append(args, "--command-config", securitytest.WriteFile(m.t, m.properties+login+";"))...)
}

func succeed(t *testing.T, cmd *exec.Cmd, input string) {
	t.Helper()
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

func TestThePropertiesChooseTheIdentity(t *testing.T) {
	m := startMockBroker(t)
	for _, c := range []struct{ login, key, assumed string }{
		{iam, "DEFAULT", ""},
		{oauth + `awsProfileName="other"`, "OTHER", ""},
		{iam + `awsProfileName="chained"`, "ROLE1", "OTHER eu-west-1 reader korvet"},
		{iam + `awsRoleArn="reader" awsRoleSessionName="move" awsStsRegion="us-west-2" awsRoleExternalId="x1"`,
			"ROLE1", "DEFAULT us-west-2 reader move x1"},
		{oauth + `awsRoleArn="reader" awsRoleAccessKeyId="OWN" awsRoleSecretAccessKey="s"`, "ROLE1", "OWN eu-west-1 reader korvet"},
	} {
		account := newAccount(t, time.Hour)
		t.Setenv("AWS_REGION", region)
		m.keys.Clear()

		succeed(t, m.command(c.login, "topics", "list"), "")
		if !m.hasSeen(c.key) || account.assumed() != c.assumed {
			t.Errorf("%+v: the key was used: %t, and STS got %q", c, m.hasSeen(c.key), account.assumed())
		}
	}
}

func TestAFailedLoginNamesItsCause(t *testing.T) {
	m := startMockBroker(t)
	newAccount(t, 0)
	for _, c := range []struct{ region, login, want string }{
		{"", iam, `region in "127.0.0.1": set AWS_REGION`},
		{"us-east-1", iam, "SASL_AUTHENTICATION_FAILED"},
		{region, iam + `awsProfileName="missing"`, "credentials of profile missing"},
		{region, iam + `awsRoleArn="reader"`, "credentials of role reader"},
	} {
		t.Setenv("AWS_REGION", c.region)
		out, err := m.command(c.login, "topics", "list").CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("%+v: got %v\n%s", c, err, out)
		}
	}
}

// wantKey signs a login for a host that names its region. It makes no connection.
func wantKey(t *testing.T, mechanism sasl.Mechanism, want string) {
	t.Helper()
	const host = "b-1.shop.abc123.c2.kafka." + region + ".amazonaws.com"
	_, message, err := mechanism.Authenticate(t.Context(), host+":9098")
	check(t, err)
	if got := signer(t, message, host); got != want {
		t.Errorf("signed by %q, want %s", got, want)
	}
}

func TestARoleIsAssumedAgainBeforeItExpires(t *testing.T) {
	account := newAccount(t, 4*time.Minute)
	mechanism := mskiam.Mechanism(mskiam.Options{RoleARN: "reader"})
	wantKey(t, mechanism, "ROLE1")

	account.setLifetime(0)
	wantKey(t, mechanism, "ROLE1")

	account.setLifetime(time.Hour)
	wantKey(t, mechanism, "ROLE2")
	wantKey(t, mechanism, "ROLE2")
}

func TestMigrateFollowsWhileItsCredentialsChange(t *testing.T) {
	m := startMockBroker(t)
	target := harness.Start(t, harness.Options{Own: true})
	account := newAccount(t, time.Hour)
	t.Setenv("AWS_REGION", region)
	t.Setenv("KORVET_SCHEMA_REGISTRY", target.URL(""))
	producer := iam + `awsProfileName="other"`
	copies := func(value string) {
		succeed(t, m.command(producer, "produce", "orders"), value+"\n")
		redistest.Eventually(t, value+" to be copied", func() bool {
			out, _ := exec.Command(harness.Binary(t), "consume", "orders", "--from-beginning", "--exit-at-end", "-b", target.Addr).Output()
			return strings.Contains(string(out), value)
		})
	}

	succeed(t, m.command(producer, "topics", "create", "orders"), "")
	program.Start(t, m.command(iam, "migrate", "--run", "--keep-offsets", "--topics", "orders", "--to-bootstrap-server", target.Addr))
	copies("first")

	check(t, os.Remove(account.file))
	redistest.Eventually(t, "a login without credentials", func() bool { return m.abandoned.Load() > 3 })
	account.writeKeys(t, "RENEWED")
	redistest.Eventually(t, "a login with the new key", func() bool { return m.hasSeen("RENEWED") })
	copies("second")
}
