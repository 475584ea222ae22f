package kerberos

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/krbclient"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestCommandsLogInFromPropertiesAndProfiles(t *testing.T) {
	c := startCluster(t)
	korvet := harness.Binary(t)
	c.kdc.Kinit(application, c.clientKeytab, c.cache, time.Hour)
	librdkafka := securitytest.WriteFile(t, "security.protocol=sasl_plaintext\nsasl.kerberos.keytab="+c.clientKeytab+
		"\nsasl.kerberos.principal="+application)

	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Chdir(filepath.Dir(c.clientKeytab))
	harness.Command(t, "profile", "create", "relative", "--command-config", c.javaProperties("", `useKeyTab=true keyTab="keytab"`))
	t.Chdir(t.TempDir())

	for name, flag := range map[string]string{
		"java":       "--command-config=" + c.javaProperties("", c.withKeytab(application)),
		"librdkafka": "--command-config=" + librdkafka,
		"cache":      "--sasl-mechanism=GSSAPI",
		"profile":    "--profile=relative",
	} {
		_, err := run(t, name+"\n", korvet, "produce", topic, "-b", c.address, flag)
		check(t, err)
		c.wantRecords(name)
	}

	_, err := run(t, "", korvet, "topics", "list", "-b", c.Addr, "--sasl-mechanism=GSSAPI")
	wantError(t, err, "log in to "+c.Addr, "kafka/127.0.0.1")
}

// The realm's ticket-granting service keeps MIT's default keys, which are all of SHA-1.
func TestKeytabsNeedOnlyOneTypeOfKey(t *testing.T) {
	c := startCluster(t)
	for _, keyType := range []string{"aes256-sha2", "aes128-sha2", "aes128-sha1"} {
		c.kdc.RotateToKeyType(service, c.brokerKeytab, keyType)
		keytab := filepath.Join(t.TempDir(), "keytab")
		c.kdc.RotateToKeyType(application, keytab, keyType)

		_, err := run(t, keyType+"\n", harness.Binary(t), "produce", topic, "-b", c.address, "--sasl-keytab-file", keytab)
		check(t, err)
		c.wantRecords(keyType)
	}
}

func TestARealmNeedsNoKeyOfSHA1(t *testing.T) {
	c := startCluster(t)
	for principal, keytab := range map[string]string{
		"krbtgt/" + c.kdc.Realm: filepath.Join(t.TempDir(), "keytab"), service: c.brokerKeytab, "admin": c.clientKeytab,
	} {
		c.kdc.RotateToKeyType(principal, keytab, "aes256-sha2")
	}

	c.admin("topics", "list")
}

func TestAnOutdatedTypeOfKeyInAKeytabIsPassedOver(t *testing.T) {
	c := startCluster(t)
	c.kdc.Admin("cpw", "-randkey", "-e", "aes256-sha1:normal,aes256-sha2:normal", "admin")
	current := filepath.Join(t.TempDir(), "keytab")
	c.kdc.Admin("ktadd", "-norandkey", "-k", current, "admin")

	keys, err := krbclient.ReadKeytab(c.clientKeytab)
	check(t, err)
	newer, err := krbclient.ReadKeytab(current)
	check(t, err)
	for _, entry := range newer.Entries {
		if entry.Key.KeyType == etypeID.AES256_CTS_HMAC_SHA384_192 {
			keys.Entries = append(keys.Entries, entry)
		}
	}
	mixed, err := keys.Marshal()
	check(t, err)
	check(t, os.WriteFile(c.clientKeytab, mixed, 0o600))

	c.admin("topics", "list")
}

func TestTheHTTPPortTakesAPasswordWhenKafkaTakesOnlyTickets(t *testing.T) {
	c := startCluster(t)
	_, err := run(t, "", harness.Binary(t), "schemas", "list", "-b", c.address, "--sasl-keytab-file", c.clientKeytab)
	wantError(t, err, "A Kerberos ticket does not count")
	c.admin("schemas", "list", "--sasl-username", "admin", "--sasl-password-file", securitytest.WriteFile(t, "password"))

	response, err := c.HTTPClient().Post("http://admin:password@"+c.HTTPAddr+"/api/v1/topics/"+topic+"/messages",
		"application/json", strings.NewReader(`{"value": "from the console"}`))
	check(t, err)
	defer response.Body.Close()
	c.wantRecords("from the console")
}

func TestAPasswordOpensTablesOnlyIfItOpensRecords(t *testing.T) {
	duckdb := harness.DuckDB(t)
	for console, want := range map[bool]string{true: "1 found", false: "no Kafka listener would accept"} {
		c := startCluster(t, "--korvet.storage.remote.path=file://"+t.TempDir(), fmt.Sprint("--korvet.console.enabled=", console))
		c.admin("topics", "create", "events", "--config", "remote.storage.enable=true")
		_, err := run(t, "first\n", harness.Binary(t), "produce", "events", "-b", c.address, "--sasl-keytab-file", c.clientKeytab)
		check(t, err)

		out, _ := run(t, "", "env", append(duckdb, harness.Binary(t), "sql", "select count(*) || ' found' from events",
			"--catalog", c.URL("/iceberg/served"), "-b", c.address, "--sasl-keytab-file", c.clientKeytab,
			"--sasl-username", "admin", "--sasl-password-file", securitytest.WriteFile(t, "password"))...)
		if !strings.Contains(out, want) {
			t.Errorf("with console.enabled=%t: got %s, want %q", console, out, want)
		}
	}
}

func TestABrokerWithAWrongKeytabDoesNotStart(t *testing.T) {
	keytab := harness.StartKDC(t).AddPrincipals("HTTP/localhost")
	_, err := run(t, "", harness.Binary(t), "server", "--korvet.broker.port=0", "--korvet.http.port=0",
		"--korvet.broker.host=127.0.0.1", "--korvet.http.host=127.0.0.1", fmt.Sprint("--korvet.redis.port=", redistest.FreePort(t)),
		"--korvet.broker.sasl.enabled", "--korvet.broker.sasl.mechanisms=GSSAPI", "--korvet.broker.sasl.kerberos.keytab-file="+keytab)
	wantError(t, err, keytab, "no key for kafka/HOST, only for HTTP/localhost@KORVET.TEST")
}
