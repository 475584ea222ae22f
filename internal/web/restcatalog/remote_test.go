package restcatalog

import (
	"net/http"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

func TestTheRemoteCatalogSendsNewKeysAndRefusesCommits(t *testing.T) {
	t.Parallel()
	w := newFixture(t, Settings{}, "orders")
	const table = "/v1/namespaces/korvet/tables/orders"

	loaded := w.send(http.MethodGet, "/remote"+table, "", "If-None-Match: *", "X-Forwarded-Host: outer:1")
	config := w.value(loaded)["config"].(map[string]any)
	if config["s3.endpoint"] != "http://outer:1/" || strings.Contains(loaded.body, "file:") {
		t.Errorf("the remote catalog returned %s", loaded.body)
	}
	if local := w.send(http.MethodGet, table, ""); strings.Contains(local.body, `"s3`) {
		t.Errorf("the ordinary catalog returned %s", local.body)
	}

	commit := w.send(http.MethodPost, "/remote"+table, "{}")
	if commit.status != http.StatusForbidden || !strings.Contains(commit.body, tablefiles.WriteAdvice) {
		t.Errorf("a commit returned %d %s", commit.status, commit.body)
	}
}

func TestOnlyRecentJavaClientsGetTheAdviceAsAProperty(t *testing.T) {
	t.Parallel()
	w := newFixture(t, Settings{}, "orders")
	for client, want := range map[string]bool{
		"Apache Iceberg 1.9.1 (commit 1)": true, "Apache Iceberg 1.12.0": true,
		"Apache Iceberg 1.4.3": false, "PyIceberg 0.12.0": false, "": false,
	} {
		loaded := w.send(http.MethodGet, "/remote/v1/namespaces/korvet/tables/orders", "", "X-Client-Version: "+client)
		properties := w.value(loaded)["metadata"].(map[string]any)["properties"].(map[string]any)
		if _, got := properties[locationProvider]; got != want || len(properties) < 2 {
			t.Errorf("%q got the properties %v", client, properties)
		}
	}
}
