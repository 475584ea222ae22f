package duckdb

import (
	"cmp"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/backfill"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
)

// olderBroker is why a DELETE cannot run if the catalog ignores endpoint.CopyHeader.
const olderBroker = "this broker cannot copy the newest records first: upgrade it, or use the korvet sql of its version"

// noTravel explains DuckDB's error, which says that the table does not exist at that time.
const noTravel = "where rows may be deleted, time travel cannot reach a time since this command began, or the newest " +
	"snapshot: run that query in a command of its own"

var travelClause = regexp.MustCompile(`(?i)\bAT\s*\(`)

// deletes makes sure that a DELETE sees every record that was acknowledged before it. A DELETE that matches no row sends
// no commit, so the table must be complete when it is loaded. See docs/adr/sql-command.md.
type deletes struct {
	namespace string // of the copied tables
	sent      *transcript
	began     time.Time // before DuckDB started
	warn      func(string)
	next      http.RoundTripper
}

// RoundTrip implements http.RoundTripper for requests to the catalog.
func (d *deletes) RoundTrip(r *http.Request) (*http.Response, error) {
	_, isTable := catalogrelay.TableOf(r.URL.Path)
	isCopied := strings.EqualFold(catalogrelay.NamespaceOf(r.URL.Path), d.namespace)
	loadsCopiedTable := isTable && isCopied && r.Method == http.MethodGet
	if !loadsCopiedTable || !d.sent.mayDelete() {
		return d.next.RoundTrip(r)
	}

	r = r.Clone(r.Context())
	r.Header.Set(endpoint.CopyHeader, endpoint.CopyComplete)
	response, err := d.next.RoundTrip(r)
	if err != nil || !hasTable(r, response) {
		return response, err
	}

	body, err := peekBody(response)
	if err != nil {
		return nil, err
	}

	// DuckDB would otherwise go back to the version from before its transaction, which lacks the copy.
	body, blocksTravel, err := backfill.AsOfWithoutTravel(body, d.began)
	if err != nil {
		return nil, err
	}
	if blocksTravel && d.mayTravel() {
		d.warn(noTravel)
	}

	if answer := cmp.Or(response.Header.Get(endpoint.CopyHeader), olderBroker); answer != endpoint.CopyComplete {
		body, err = refuseDeletes(body, answer)
		if err != nil {
			return nil, err
		}
	}
	setBody(response, body)
	return response, nil
}

// mayTravel reports whether a table that DuckDB is loading now is likely to be read with an AT clause.
func (d *deletes) mayTravel() bool {
	if statements := d.sent.running(); len(statements) > 0 {
		return travelClause.MatchString(statements[len(statements)-1])
	}
	return d.sent.matches(travelClause)
}

// refuseDeletes returns the catalog's response such that DuckDB can read the table, but not delete from it. DuckDB stops
// at a mode that it does not know, and quotes it in its error.
func refuseDeletes(body []byte, cause string) ([]byte, error) {
	return catalogrelay.EditMetadata(body, func(metadata map[string]any) {
		properties, _ := metadata["properties"].(map[string]any)
		if properties == nil {
			properties = map[string]any{}
		}

		for _, mode := range []string{"write.delete.mode", "write.merge.mode", "write.update.mode"} {
			properties[mode] = "nothing was deleted: " + cause
		}
		metadata["properties"] = properties
	})
}
