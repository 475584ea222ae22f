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
	w := newWorld(t, "file://"+t.TempDir(), "")
	w.produce(w.maker.make(100))
	w.awaitCopied()
	w.broker.Stop()
	harness.CreateUser(t, w.broker.Redis, "analyst", "s3cret+%")
	ca := securitytest.NewCA(t)
	b := harness.Start(t, harness.Options{Own: true, Redis: w.broker.Redis, HTTPS: ca.ClientConfig(), Args: slices.Concat(w.args, harness.TLSSettings(ca),
		[]string{"--korvet.http.tls", "--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:analyst"})})
	settings := engineSettings{URI: b.URL("/iceberg"), Credential: "analyst:s3cret+%", CA: ca.File, Home: install(t, "engines")}
	t.Setenv("REQUESTS_CA_BUNDLE", ca.File) // for PyIceberg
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
		t.Run(name, func(t *testing.T) {
			read := newEngine(t, name, settings).do(t, "read", map[string]any{"table": table, "snapshot": nil})
			if d := read.differs(summarize(w.produced)); d != "" {
				t.Error(d)
			}
		})
	}
}
