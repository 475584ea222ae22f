package harness

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Clients installs the clients of other languages, and returns their folder.
func Clients(t testing.TB) string {
	t.Helper()
	return install(t, "clients")
}

// Store installs an object store that test/stores knows, and returns the folder of its programs.
func Store(t testing.TB, name string) string {
	t.Helper()
	if _, err := exec.LookPath("micromamba"); err != nil {
		MissingPrerequisite(t, "cannot install object stores: %v", err)
	}
	return install(t, "stores", name)
}

// install runs the install.sh of a suite, and returns the folder that it prints.
func install(t testing.TB, suite string, args ...string) string {
	t.Helper()
	root, err := ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}

	script := exec.CommandContext(t.Context(), filepath.Join(root, "test", suite, "install.sh"), args...)
	var stderr strings.Builder
	script.Stderr = &stderr
	out, err := script.Output()
	if err != nil {
		t.Fatalf("install %s: %v\n%s", suite, err, stderr.String())
	}
	return strings.TrimSpace(string(out))
}

// Python installs the query engines for Python, and returns the path of their interpreter.
func Python(t testing.TB) string {
	t.Helper()
	return filepath.Join(install(t, "readers", "engines"), "python", "bin", "python")
}

// PostgresClient installs some of PostgreSQL's clients, and returns their folder. test/postgres/clients/install.sh has
// the names.
func PostgresClient(t testing.TB, name string) string {
	t.Helper()
	return install(t, "postgres/clients", name)
}

// OpenIDProvider installs npm's oidc-provider, and returns the folder with provider.js.
func OpenIDProvider(t testing.TB) string {
	t.Helper()
	return install(t, "console/provider")
}

// Debezium installs PostgreSQL and Debezium's connector for it. It returns a folder with the links and jars that
// test/readers/install.sh describes.
func Debezium(t testing.TB) string {
	t.Helper()
	return install(t, "readers", "debezium")
}

// PostgreSQL installs PostgreSQL's server, and returns a folder with a link to its programs.
func PostgreSQL(t testing.TB) string {
	t.Helper()
	return install(t, "readers", "postgres")
}

// KafkaClassPath installs Apache Kafka with Connect and its tools, and returns their class path.
func KafkaClassPath(t testing.TB) string {
	t.Helper()
	return install(t, "ecosystem", "kafka")
}

// Spark installs it for the interpreter that Python returns, and returns the class path of Iceberg's library.
func Spark(t testing.TB) string {
	t.Helper()
	return filepath.Join(install(t, "readers", "spark"), "jars", "*")
}
