package life

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/korvet-io/korvet/internal/query/result"
)

// compareSQL reads a live table through the query API. Its DuckDB process lives through many steps, so this fails if
// that process's cache outlasts a change of the table.
func (w *world) compareSQL(t *topic) error {
	if _, err := w.stableEnds(t); err != nil {
		return err
	}

	var differences []error
	var all []record
	for i, p := range t.partitions {
		got, err := w.queryRows(t, i)
		all = append(all, p.recordsOf(got)...)
		if err == nil {
			err = compareRows(withoutFields(t.expectLive(p)), got)
		}
		if err != nil {
			differences = append(differences, fmt.Errorf("SQL on %s, partition %d: %w", t.name, i, err))
		}
	}
	if err := worst(differences); err != nil {
		return err
	}
	return w.compareViews(t, all)
}

func withoutFields(rows []expected) []expected {
	for i := range rows {
		rows[i].fields = ""
	}
	return rows
}

func (w *world) queryRows(t *topic, partition int) (rows []row, _ error) {
	query := fmt.Sprintf(`SELECT "%[1]soffset", epoch_ms("%[1]stimestamp"), coalesce(decode("%[1]skey"), $null), `+
		`coalesce(decode("%[1]svalue"), $null) FROM %[2]s WHERE "%[1]spartition" = $partition ORDER BY 1`, t.prefix, t.name)
	table, err := w.query(query, map[string]any{"null": null, "partition": partition})
	if err != nil {
		return nil, err
	}

	for cells := range table.Cells() {
		r := row{key: cells[2].Text(), value: cells[3].Text()}
		if _, err := fmt.Sscan(cells[0].Text()+" "+cells[1].Text(), &r.offset, &r.timestamp); err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// query runs a statement in the query API. Any refusal is pending: the table may be new, or its columns may be getting their prefix.
func (w *world) query(sql string, params map[string]any) (*result.Table, error) {
	request, _ := json.Marshal(map[string]any{"query": sql, "params": params})
	response, err := w.http.Post(w.contact.URL("/api/v1/sql"), "application/json", bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, pending("%s: %s", response.Status, body)
	}

	var table result.Table
	if err := json.Unmarshal(body, &table); err != nil || table.Truncated {
		return nil, fmt.Errorf("an incomplete result: %v %v", err, table.Warnings)
	}
	return &table, nil
}
