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

// loadTrips asks a's remote catalog for the table, as an engine does that never uses the Kafka port.
const loadTrips = "curl -sS http://a:8080/iceberg/remote/v1/namespaces/korvet/tables/trips"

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

func TestAnUpgradeOpensNoRowsToAMachineThatUsesOnlyHTTP(t *testing.T) {
	const setting = "korvet.storage.remote.catalog.serve-files=true"
	s := newSite(t)
	s.a.createTrips(t, harness.Release(t, harness.Format5))

	stop := s.a.start(t, "korvet server")
	s.a.awaitReady(t)
	s.laptop.expectOutput(t, "korvet sql -b a:9092 'SELECT city FROM trips'", "Rome")
	s.c.expectOutput(t, "korvet sql -b a:9092 --catalog http://a:8080 'SELECT city FROM trips'", "Rome")
	s.b.expectOutput(t, loadTrips, setting)

	stop()
	s.a.start(t, "korvet server --"+setting)
	s.a.awaitReady(t)
	s.b.expectOutput(t, loadTrips, "s3.secret-access-key")
}
