package cli

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/korvet-io/korvet/internal/cli/duckdbinstall"
	"github.com/korvet-io/korvet/test/harness"
)

// awaitChangingResult waits for two results of the demo's query, which it prints only if they differ.
func awaitChangingResult(t *testing.T, r *running) {
	result := regexp.MustCompile(`(?m)^sql: .*page_view=\d+`)
	eventually(t, "two results in:\n", r.out, func() bool { return len(result.FindAllString(r.out.String(), 2)) == 2 })
	r.says("/sql#q=SELECT+type")
}

func TestDemoRunsDuringADownloadAndQueriesOnceDuckDBIsThere(t *testing.T) {
	installed := harness.InstalledDuckDB(t)
	t.Parallel()
	refuse := make(chan struct{})
	index := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-refuse:
			w.WriteHeader(http.StatusBadGateway)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(index.Close)

	h := newHome(t)
	dir := filepath.Join(h.dir, "duckdb")
	h.vars = []string{"PIP_INDEX_URL=" + index.URL, duckdbinstall.DirVariable + "=" + dir}
	r := h.start(h.demo("--no-download=false")...)
	r.says("sql: fetching DuckDB")
	r.says("total_out=")

	close(refuse)
	r.says("duckdb install`. The download has failed: " + index.Listener.Addr().String() + " responded with status 502")

	if err := errors.Join(os.RemoveAll(dir), os.Symlink(installed, dir)); err != nil {
		t.Fatal(err)
	}
	awaitChangingResult(t, r)
	r.says("rollup: events_per_minute ")
}

func TestDemoOfAClusterShowsTheQuery(t *testing.T) {
	h := newHome(t)
	h.vars = []string{duckdbinstall.DirVariable + "=" + harness.InstalledDuckDB(t)}
	t.Parallel()
	r := h.start(h.demo("--machines", "3")...)
	awaitChangingResult(t, r)

	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	r.says("records were acknowledged")
}
