package readers_test

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

// shell runs korvet's commands against one broker, with a real DuckDB and profiles of its own.
type shell struct {
	t        testing.TB
	vars     []string
	launcher []string
}

func newShell(t testing.TB, b *harness.Broker) *shell {
	vars := slices.Concat([]string{"XDG_CONFIG_HOME=" + t.TempDir(), "KORVET_BOOTSTRAP_SERVER=" + b.Addr,
		"KORVET_SCHEMA_REGISTRY=" + b.URL("")}, harness.DuckDB(t))
	return &shell{t: t, vars: vars}
}

func (s *shell) with(vars ...string) *shell {
	return &shell{s.t, slices.Concat(s.vars, vars), s.launcher}
}

// without returns a shell whose commands cannot see a directory.
func (s *shell) without(dir string) *shell { return &shell{s.t, s.vars, hiding(s.t, dir)} }

func (s *shell) try(input string, args ...string) (stdout, stderr string, status int) {
	s.t.Helper()
	command := slices.Concat(s.launcher, []string{harness.Binary(s.t)}, args)
	cmd := exec.CommandContext(s.t.Context(), command[0], command[1:]...)
	var out, problems strings.Builder
	cmd.Env, cmd.Stdin = s.vars, strings.NewReader(input)
	cmd.Stdout, cmd.Stderr = &out, &problems
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		s.t.Fatal(err)
	}
	return out.String(), problems.String(), cmd.ProcessState.ExitCode()
}

func (s *shell) run(input string, args ...string) string {
	s.t.Helper()
	out, problems, status := s.try(input, args...)
	if status != 0 {
		s.t.Fatalf("korvet %q: status %d: %s", args, status, problems)
	}
	return out
}

// fill creates the topic Trips with two records.
func (s *shell) fill(flags ...string) {
	s.t.Helper()
	s.run("", append([]string{"topics", "create", "Trips", "--config", "remote.storage.enable=true",
		"--config", "remote.storage.iceberg.value.format=json"}, flags...)...)
	s.run(`{"city":"L'Aquila","km":2}`+"\n"+`{"city":"L'Aquila","km":3}`, append([]string{"produce", "Trips"}, flags...)...)
}

func (s *shell) expectTrips(flags ...string) {
	s.t.Helper()
	args := append([]string{"sql", "--csv", "SELECT sum(km) AS km FROM trips WHERE city = 'L''Aquila'"}, flags...)
	if out := s.run("", args...); out != "km\n5\n" {
		s.t.Errorf("with %q it printed %q", flags, out)
	}
}

func (s *shell) expectFailure(status int, text string, args ...string) {
	s.t.Helper()
	if _, problems, got := s.try("", args...); got != status || !strings.Contains(problems, text) {
		s.t.Errorf("korvet %q: status %d, want %d and %q in: %s", args, got, status, text, problems)
	}
}

func TestSQLQueriesLiveTables(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.storage.remote.path=file://" + t.TempDir(), "--korvet.namespace=Shop-1.eu",
	}})
	s := newShell(t, b)
	s.fill()
	s.expectTrips()
	s.with("HTTP_PROXY="+b.URL(""), "http_proxy="+b.URL("")).expectTrips() // the broker is no proxy
	script := "SELECT count(*) AS live FROM trips;\n" + `SELECT count(*) AS copied FROM "Shop-1.eu".trips;`
	if out := s.run(script, "sql", "--json"); out != `[{"live":2}]`+"\n"+`[{"copied":0}]`+"\n" {
		t.Errorf("a script printed %q", out)
	}
	s.expectFailure(1, "miles", "sql", "SELECT miles FROM trips")
	s.expectFailure(7, "", "sql", ".exit 7")
}

func TestCodesInCSVStayExactInSQL(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.remote.path=file://" + t.TempDir()}})
	s := newShell(t, b)
	s.run("", "topics", "create", "parts", "piped", "--table", "json")

	// The codes come long after the rows from which the types of a pipe are inferred.
	rows := "zip;version;lot;id;price\r\n" + strings.Repeat("7;1.10;5;1;0,50\r\n", 12_000) + "007;1.1;1E5;12345678901234567891;1,25"
	const query = "SELECT zip, version, lot, id, sum(price) AS sum FROM %s GROUP BY ALL ORDER BY zip"
	const want = "zip,version,lot,id,sum\n007,1.1,1E5,12345678901234567891,1.25\n7,1.10,5,1,6000.0\n"

	s.run("", "produce", "parts", "--format", "csv", "--file", s.save("parts.csv", rows))
	s.expectCSV(want, "", fmt.Sprintf(query, "parts"))

	_, said, _ := s.try(rows, "produce", "piped", "--format", "csv")
	s.expectParts(said, `"zip"`, `"version"`, `"lot"`)
	s.expectFailure(1, "columns=zip:string", "sql", fmt.Sprintf(query, "piped"))

	s.run("", "topics", "alter", "piped", "--config", "remote.storage.iceberg.columns=zip:string,version:string,lot:string")
	s.expectCSV(want, "", fmt.Sprintf(query, "piped"))
}

func TestConvertedDatesAndAmountsCompareAndSumInSQL(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.remote.path=file://" + t.TempDir()}})
	s := newShell(t, b)
	s.run("", "topics", "create", "inferred", "--table", "json")
	s.run("", "topics", "create", "declared", "--table", "json",
		"--config", "remote.storage.iceberg.columns=sold:timestamp,price:decimal(12,2)")

	const file = "sold,price\n9/30/2023 9:00 AM,$95.00\n10/15/2024 1:00 PM,\"$9,375.50\"\n2/1/2024,($5.25)\n"
	for _, topic := range []string{"inferred", "declared"} {
		s.run(file, "produce", topic, "--format", "csv", "--date-column", "sold", "--number-column", "price")
		got := s.run("", "sql", "--csv",
			"SELECT sum(price) AS sum, arg_min(price, sold) AS first FROM "+topic+" WHERE sold >= '2024-01-01'")
		if want := "sum,first\n9370.25,-5.25\n"; got != want {
			t.Errorf("%s: got\n%swant\n%s", topic, got, want)
		}
	}
}

func TestSQLSaysWhyAStatementFails(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.storage.remote.path=file://" + t.TempDir(), "--korvet.storage.remote.catalog.live-max-bytes=1MB",
	}})
	s := newShell(t, b)
	s.fill()
	s.expectFailure(1, "read-only", "sql", "DELETE FROM trips")
	s.expectTrips()

	s.run("", "topics", "create", "large", "--table", "raw", "--config", "remote.log.copy.disable=true")
	s.run(strings.Repeat(strings.Repeat("x", 100_000)+"\n", 200), "produce", "large")
	_, problems, status := s.try("", "sql", "FROM large")
	if status != 1 || strings.Count(problems, "remote.log.copy.disable is set") != 1 {
		t.Errorf("a tail that is too large gave status %d and: %s", status, problems)
	}
}

func TestSQLLogsInLikeOtherCommands(t *testing.T) {
	t.Parallel()
	const password, shared = `it's "s3cret"; --`, "let-me-in"
	ca, issuer := securitytest.NewCA(t), securitytest.NewIssuer(t)
	redis := redistest.Start(t)
	dir := t.TempDir()
	harness.CreateUser(t, redis, "ann", password)
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, HTTPS: ca.ClientConfig(), Args: slices.Concat(
		harness.TLSSettings(ca), issuer.Settings(), []string{
			"--korvet.storage.remote.path=file://" + dir, "--korvet.storage.remote.catalog.token=" + shared,
			"--korvet.http.tls", "--korvet.http.trust-cert-file=" + ca.File, "--korvet.broker.sasl.enabled",
			"--korvet.broker.sasl.mechanisms=SCRAM-SHA-256,OAUTHBEARER", "--korvet.broker.acl.enabled",
			"--korvet.broker.super-users=User:ann;User:CN=report;User:catalog-token",
		})})
	s, trust := newShell(t, b), "--tls-ca-file="+ca.File
	s.run("", "profile", "create", "ann", "-b", b.Addr, "--schema-registry", b.URL(""), trust, "--sasl-username=ann",
		"--sasl-password-file="+securitytest.WriteFile(t, password))
	s.fill("--sasl-token-file=" + securitytest.WriteFile(t, issuer.Token("ann", nil)))
	s.expectTrips()
	cert, key := ca.Issue("report")
	anonymous := s.with("KORVET_PROFILE=none")
	anonymous.expectTrips(trust, "--tls-cert-file="+cert, "--tls-key-file="+key)
	anonymous.expectTrips(trust, "--sasl-token-file="+securitytest.WriteFile(t, issuer.Token("ann", nil)))
	anonymous.expectTrips(trust, "--sasl-token-file="+securitytest.WriteFile(t, shared))
	anonymous.expectFailure(1, "log in with a profile", "sql", trust, "SELECT 1")
	anonymous.expectFailure(1, "certificate", "sql", "SELECT 1")
	anonymous.expectFailure(1, "does not exist", "sql", trust, "FROM trips",
		"--sasl-token-file="+securitytest.WriteFile(t, issuer.Token("stranger", nil)))

	t.Run("without the directory", func(t *testing.T) {
		s := (&shell{t: t, vars: s.vars}).without(dir)
		s.expectTrips()
		anonymous := s.with("KORVET_PROFILE=none")
		anonymous.expectTrips(trust, "--tls-cert-file="+cert, "--tls-key-file="+key)
		anonymous.expectTrips(trust, "--sasl-token-file="+securitytest.WriteFile(t, issuer.Token("ann", nil)))
		anonymous.expectFailure(1, "log in as a user", "sql", trust, "FROM trips",
			"--sasl-token-file="+securitytest.WriteFile(t, shared))
	})
}

func TestSQLReadsFromS3(t *testing.T) {
	t.Parallel()
	server := storetest.Start(t)
	const vended = "--korvet.storage.remote.catalog.vended."
	ownKeys := []string{"AWS_ACCESS_KEY_ID=" + storetest.ReaderKeyID, "AWS_SECRET_ACCESS_KEY=" + storetest.ReaderSecret}
	for name, c := range map[string]struct{ settings, vars []string }{
		"vended keys": {settings: []string{vended + "enabled=true", vended + "access-key-id=" + storetest.ReaderKeyID,
			vended + "secret-access-key=" + storetest.ReaderSecret}},
		"no keys":           {},
		"a vended endpoint": {settings: []string{vended + "enabled=true"}, vars: ownKeys},
		"nothing vended":    {vars: append([]string{"AWS_ENDPOINT_URL=" + server.Endpoint, "AWS_REGION=" + storetest.Region}, ownKeys...)},
	} {
		t.Run(name, func(t *testing.T) {
			path := "--korvet.storage.remote.path=" + server.Location() + "/" + strings.Fields(name)[0]
			b := harness.Start(t, harness.Options{Own: true, Args: slices.Concat(harness.S3Settings(server, ""), c.settings, []string{path})})
			s := newShell(t, b).with(c.vars...)
			s.fill()
			s.expectTrips()
			s.expectTrips("--catalog", b.URL("/iceberg/remote"))
			s.expectTrips("--catalog", b.URL("/iceberg/served"))
			if c.settings == nil {
				other := s.with("AWS_ENDPOINT_URL="+server.Endpoint, "AWS_ACCESS_KEY_ID=other", "AWS_SECRET_ACCESS_KEY=other")
				other.expectFailure(1, "--catalog "+b.URL("/iceberg/served"), "sql", "FROM trips")
			}
		})
	}
}
