package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/test/bench/load"
)

func TestATableMustHaveEveryRowOnceAndEveryField(t *testing.T) {
	state, err := parseTable([]byte(`{"current-snapshot-id": 2, "schemas": [{"fields": [{"name": "value"}]}], "snapshots": [
		{"snapshot-id": 2, "summary": {"total-records": "7", "total-files-size": "90"}},
		{"snapshot-id": 1, "summary": {"total-records": "3", "total-files-size": "40"}}]}`))
	if err != nil || state.rows != 7 || state.bytes != 90 {
		t.Fatalf("got %+v, error %v", state, err)
	}
	if state.check(7) == nil {
		t.Error("a table without typed columns was accepted")
	}

	var line bytes.Buffer
	if err := load.WriteClicks(&line, 1); err != nil {
		t.Fatal(err)
	}
	_, value, _ := bytes.Cut(line.Bytes(), []byte("|"))
	var event map[string]any
	if err := json.Unmarshal(value, &event); err != nil {
		t.Fatal(err)
	}

	state.columns = slices.Collect(maps.Keys(event))
	for _, sent := range []int64{6, 7, 8} {
		if err := state.check(sent); (err == nil) != (sent == 7) {
			t.Errorf("7 rows of %d: error %v", sent, err)
		}
	}
}
