package duckdb

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"github.com/korvet-io/korvet/internal/query/hints"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// zoneQuery prints one line, which printedZone finds among whatever ~/.duckdbrc prints. The line says whether the zone
// has been UTC in both summer and winter.
const zoneQuery = `SELECT concat_ws(' ', 'korvet:', current_setting('TimeZone'),
	timezone(now()) = 0 AND timezone(now() - INTERVAL 6 MONTH) = 0) AS found`

var printedZone = regexp.MustCompile(`(?m)^korvet: (\S+) (true|false)$`)

// zoneNote names the time zone in which DuckDB starts. It asks DuckDB, because ~/.duckdbrc can set the zone too. It
// returns "" for UTC, in which times are stored and the query API runs.
func (s *Session) zoneNote() string {
	found := printedZone.FindStringSubmatch(ask(s.Program, s.Vars, zoneQuery))
	if found == nil || found[2] == "true" {
		return ""
	}
	return fmt.Sprintf("days, hours and times without a zone are taken in the time zone %s: "+
		"for another, begin with SET TimeZone = 'UTC'; or set the variable TZ", found[1])
}

// zoneName returns the time zone in which DuckDB starts.
func (s *Session) zoneName() string {
	found := printedZone.FindStringSubmatch(ask(s.Program, s.Vars, zoneQuery))
	if found == nil {
		return "UTC"
	}
	return found[1]
}

// noteBrokersZone names UTC if the broker has run queries that depend on the zone, and this machine has another.
func (s *Session) noteBrokersZone(ctx context.Context, script sqltext.Script) {
	if _, offset := time.Now().Zone(); offset == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()

	tables := hints.Tables{Script: func() (sqltext.Script, bool) { return script, true }}
	for _, name := range script.Tables() {
		if tables.DependsOnZone(name, s.Catalog.copiedTable(ctx, s.copiedNamespace(), name)) {
			s.Warn("the broker takes days, hours and times without a zone in the time zone UTC: " +
				"for another, write a time's column as in timestamp AT TIME ZONE 'Europe/Rome'")
			return
		}
	}
}

// copiedTable returns the catalog's response for a table, or nil after any failure. The copied table has the columns of
// the live one, and costs the broker less.
func (c *Catalog) copiedTable(ctx context.Context, namespace, name string) []byte {
	address := c.URL.JoinPath("v1", "namespaces", namespace, "tables", url.PathEscape(name))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil
	}
	response, err := c.RoundTrip(request)
	if err != nil {
		return nil
	}

	body, _ := peekBody(response)
	return body
}
