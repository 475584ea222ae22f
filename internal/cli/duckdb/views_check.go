package duckdb

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/korvet-io/korvet/internal/query/backfill"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/flaws"
	"github.com/korvet-io/korvet/internal/query/viewexport"
)

// viewCheck shows the warnings of the views that read a table, and keeps the table from those that were compiled for other
// columns.
type viewCheck struct {
	sent *transcript
	next http.RoundTripper
	warn func(string)
}

// RoundTrip implements http.RoundTripper for requests to the catalog. The error may be a *flaws.Refusal.
func (c *viewCheck) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.next.RoundTrip(r)
	if err != nil || !hasTable(r, response) || len(c.sent.views.all()) == 0 {
		return response, err
	}
	body, err := peekBody(response)
	if err != nil {
		return nil, err
	}

	for _, d := range c.sent.runningViews() {
		if err := checkColumns(d, r.URL.Path, body); err != nil {
			return nil, err
		}
		for _, warning := range d.Warnings {
			c.warn(warning)
		}
	}
	return response, nil
}

// checkColumns takes the catalog's response to the loading of a table.
func checkColumns(d viewexport.Definition, urlPath string, response []byte) error {
	name, _ := catalogrelay.TableOf(urlPath)
	for _, was := range d.WrittenFor {
		if !strings.EqualFold(was.Name, name) || !strings.EqualFold(was.Namespace, catalogrelay.NamespaceOf(urlPath)) {
			continue
		}

		stored, columns, err := backfill.ShownColumns(response)
		if err != nil {
			return err
		}
		if viewexport.Digest(stored, columns) != was.Digest {
			return &flaws.Refusal{Lines: []string{fmt.Sprintf(
				"the columns of %s have changed since the view %s was compiled for them: run korvet sql again", was.Name, d.Name)}}
		}
	}
	return nil
}
