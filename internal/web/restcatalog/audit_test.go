package restcatalog

import (
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func TestATableThatAnEngineLoadsIsAudited(t *testing.T) {
	log := audittest.New(t, time.Now)
	w := newFixture(t, Settings{AuditLoads: log.Log}, "events")

	w.send("GET", events, "")
	w.send("GET", events+"x", "")
	if got := log.Take(); len(got) != 1 || !strings.HasSuffix(got[0], "load table events: ok tables=korvet.events") {
		t.Errorf("the audit log has %q", got)
	}
}
