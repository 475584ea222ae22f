package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestATableMustHaveEveryRowOnceAndEveryField(t *testing.T) {
	state, err := parseTable([]byte(`{"current-snapshot-id": 2, "snapshots": [
		{"snapshot-id": 2, "summary": {"total-records": "7", "total-files-size": "90"}},
		{"snapshot-id": 1, "summary": {"total-records": "3", "total-files-size": "40"}}],
		"schemas": [{"fields": [{"name": "at", "type": "string"}, {"name": "tags", "type": {"type": "list"}}]}]}`))
	if err != nil || state.rows != 7 || state.bytes != 90 {
		t.Fatalf("got %+v, error %v", state, err)
	}

	for _, c := range []struct {
		columns           string
		sent              int64
		isTyped, accepted bool
	}{
		{"at:string tags:list", 7, true, true},
		{"at:string tags:list", 6, true, false},
		{"at:string tags:list", 8, true, false},
		{"at:date", 7, false, true},
		{"at:date", 7, true, false},
		{"city:string", 7, false, false},
	} {
		if err := state.check(eventKind{columns: c.columns}, c.sent, c.isTyped); (err == nil) != c.accepted {
			t.Errorf("%+v: error %v", c, err)
		}
	}
}

func TestEventsHaveTheirStatedFieldsAndSize(t *testing.T) {
	const events = 1000
	for _, kind := range eventKinds {
		var lines bytes.Buffer
		if err := kind.write(&lines, events); err != nil {
			t.Fatal(err)
		}
		if size := lines.Len() / events; size < kind.bytes*9/10 || size > kind.bytes*11/10 {
			t.Errorf("%s events have %d B, and not about %d", kind.name, size, kind.bytes)
		}

		columns := strings.Fields(kind.columns)
		for line := range bytes.Lines(lines.Bytes()) {
			_, value, _ := bytes.Cut(line, []byte("|"))
			var event map[string]any
			if err := json.Unmarshal(value, &event); err != nil || len(event) != len(columns) {
				t.Fatalf("%s does not have the fields %s; error %v", value, columns, err)
			}
		}
	}
}
