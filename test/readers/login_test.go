package readers_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

// Engines get only the catalog's URL and a user's name and password. Their broker serves the table of an unsecured one.
func TestEnginesLogInWithClientCredentials(t *testing.T) {
	dir := t.TempDir()
	w := newWorld(t, "file://"+dir, "")
	w.produce(w.maker.make(100))
	w.awaitCopied()
	w.broker.Stop()
	harness.CreateUser(t, w.broker.Redis, "analyst", "s3cret+%")
	ca := securitytest.NewCA(t)
	b := harness.Start(t, harness.Options{Own: true, Redis: w.broker.Redis, HTTPS: ca.ClientConfig(), Args: slices.Concat(w.args, harness.TLSSettings(ca),
		[]string{"--korvet.http.tls", "--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:analyst"})})
	settings := engineSettings{URI: b.URL("/iceberg"), Credential: "analyst:s3cret+%", CA: ca.File, Home: install(t, "engines")}
	t.Setenv("REQUESTS_CA_BUNDLE", ca.File) // for PyIceberg
	t.Setenv("SSL_CERT_FILE", ca.File)      // for its S3 client
	names := []string{"pyiceberg", "duckdb"}
	if long() {
		install(t, "spark")
		names = append(names, "spark")
		store := filepath.Join(t.TempDir(), "trust.p12")
		if out, err := exec.Command("keytool", "-importcert", "-noprompt", "-file", ca.File, "-keystore", store, "-storepass", "changeit").CombinedOutput(); err != nil {
			t.Fatalf("keytool: %v: %s", err, out)
		}
		t.Setenv("JAVA_TOOL_OPTIONS", "-Djavax.net.ssl.trustStorePassword=changeit -Djavax.net.ssl.trustStore="+store)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) { w.readAll(t, []*engine{newEngine(t, name, settings)}, "") })
	}

	served := servedBy(t, b, dir)
	served.Credential = settings.Credential
	served.CA = settings.CA
	served.Home = settings.Home
	if long() {
		install(t, "trino")
		names = append(names, "trino")
	}
	for _, name := range names {
		t.Run(name+" without the directory", func(t *testing.T) {
			e := newEngine(t, name, served)
			w.readAll(t, []*engine{e}, "")
			refusesServedDelete(t, e)
		})
	}
}
