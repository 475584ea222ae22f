package engine

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestAListingFailsIfItNeedsATableThatWasNotLoadedInTime(t *testing.T) {
	catalog := &oneTable{}
	e := newEngine(t, catalog.configure, func(s *Settings) {
		s.Catalog = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case strings.HasSuffix(r.URL.Path, "/korvet_live/tables"):
				_, _ = io.WriteString(w, `{"identifiers":[{"namespace":["korvet_live"],"name":"t"},`+
					`{"namespace":["korvet_live"],"name":"slow"}]}`)
			case strings.HasSuffix(r.URL.Path, "/tables/slow"):
				<-r.Context().Done()
			default:
				catalog.ServeHTTP(w, r)
			}
		})
	})
	e.listingTimeout = time.Second

	const late = "no time to load the columns of korvet_live.slow"
	for filter, want := range map[string]string{
		"true":                 late,
		"column_name = 'n'":    late,
		"data_type = 'DATE'":   late,
		"table_name = 'slow'":  late,
		"table_name = 't'":     `[["1","n BIGINT"]]`,
		"table_name LIKE 't%'": `[["1","n BIGINT"]]`,
	} {
		table, failed := run(as(t, "a"), e,
			"SELECT count(*), any_value(column_name || ' ' || data_type) FROM information_schema.columns WHERE "+filter)
		rows, err := json.Marshal(table.Rows)
		check(t, err)
		if got := string(rows) + failed.Message; !strings.Contains(got, want) {
			t.Errorf("WHERE %s gives %s, want %s", filter, got, want)
		}
	}
}
