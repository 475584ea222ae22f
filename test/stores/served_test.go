package stores

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// createTrips starts a default broker with a table of one row, and stops it again.
func (m *machine) createTrips(t *testing.T, korvet string) {
	stop := m.start(t, korvet+" server")
	m.awaitReady(t)
	m.run(t, korvet+` topics create trips --table json; echo '{"city":"Rome"}' | `+korvet+" produce trips")
	m.await(t, "curl -sSf http://localhost:8080/iceberg/v1/namespaces/korvet/tables/trips")
	stop()
}

// loadTrips asks a's served catalog for the table, as an engine does that never uses the Kafka port.
const loadTrips = "curl -sS http://a:8080/iceberg/served/v1/namespaces/korvet/tables/trips"

func (m *machine) expectOutput(t *testing.T, script, want string) {
	t.Helper()
	if out := m.run(t, script); !strings.Contains(out, want) {
		t.Errorf("on %s, %s printed %s, want %q", m.name, script, out, want)
	}
}

func TestANewClusterServesItsTablesToAnyMachine(t *testing.T) {
	s := newSite(t)
	s.a.createTrips(t, "korvet")

	s.a.start(t, "korvet server")
	s.a.awaitReady(t)
	s.b.expectOutput(t, loadTrips, "s3.secret-access-key")
}

// useOnlyOnA puts a's tables into a bucket, and takes its keys away from the other machines.
func (s *site) useOnlyOnA(b bucket) {
	s.a.env = append(s.a.env, "KORVET_STORAGE_REMOTE_PATH="+b.location+"/tier")
	for _, m := range []*machine{s.b, s.c, s.laptop} {
		m.env = append(m.env, "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AZURE_STORAGE_CONNECTION_STRING=")
	}
}

func TestEveryStoreIsServedToMachinesWithoutItsKeys(t *testing.T) {
	eachStore(t, func(t *testing.T, s *site, b bucket) {
		s.useOnlyOnA(b)
		s.a.start(t, "korvet server --korvet.broker.advertised-host=a")
		s.a.awaitReady(t)

		job := s.newJob("trips", s.a)
		s.a.run(t, "korvet topics create trips --table json --partitions 6")
		job.Produce(t, 16<<20)
		s.laptop.checkTable(t, job)
		s.b.expectOutput(t, loadTrips, "s3.secret-access-key")
	})
}

const consent = "korvet.storage.remote.catalog.serve-files=always"

func TestAnUpgradeOpensNoBucketWithoutConsent(t *testing.T) {
	s := newSite(t)
	s.useOnlyOnA(startMinIO(t, s))
	// This release refuses these settings as unknown.
	s.a.createTrips(t, "env -u KORVET_SQL_DUCKDB_DIR -u KORVET_ALLOW_ANONYMOUS "+harness.Release(t, harness.Format6))

	stop := s.a.start(t, "korvet server")
	s.a.awaitReady(t)
	s.laptop.expectOutput(t, "! korvet sql -b a:9092 'SELECT city FROM trips' 2>&1", consent)
	s.a.expectOutput(t, "curl -sS http://127.0.0.1:8080/api/v1/sql", consent)
	s.b.expectOutput(t, loadTrips, consent)

	stop()
	s.a.start(t, "korvet server --"+consent)
	s.a.awaitReady(t)
	s.b.expectOutput(t, loadTrips, "s3.secret-access-key")
}
