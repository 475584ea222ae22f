package production

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// Brokers learn of tables at their heartbeats, which a request must not depend on.
func TestEveryBrokersCatalogFindsANewTable(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, FileTier: true})
	client := manualClient(t, p.Seeds())
	const tables = "/iceberg/v1/namespaces/korvet/tables"

	for i := range 4 {
		name := fmt.Sprint("new_", i)
		createJSONTopic(t, client, name, 1)
		loadLive(t, p.Brokers[0], name) // it creates the table

		path := tables
		if i%2 == 0 {
			path += "/" + name
		}
		if status, body := p.Brokers[1].Get(path); status != http.StatusOK || !strings.Contains(body, name) {
			t.Errorf("%s: %d, %.200s", path, status, body)
		}
	}
}
