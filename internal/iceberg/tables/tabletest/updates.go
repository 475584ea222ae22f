package tabletest

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

// JSONObject is an update or a snapshot as an engine sends it. Unlike the library's types, it can be malformed.
type JSONObject = map[string]any

// NextSnapshot is a valid snapshot that follows the current one and changes nothing.
func NextSnapshot(s *tables.State, id int64) JSONObject {
	m := s.Metadata()
	return JSONObject{
		"snapshot-id": id, "parent-snapshot-id": s.Snapshot(), "sequence-number": m.LastSequenceNumber() + 1,
		"timestamp-ms": time.Now().UnixMilli(), "manifest-list": m.CurrentSnapshot().ManifestList,
		"summary": JSONObject{"operation": "append"},
	}
}

// OnMain returns the updates that add a snapshot and make it the current one.
func OnMain(added JSONObject) []any {
	return []any{
		JSONObject{"action": "add-snapshot", "snapshot": added}, SetRef("main", "branch", added["snapshot-id"]),
	}
}

// SetRef returns the update that points a ref at a snapshot. kind is "branch" or "tag".
func SetRef(name, kind string, id any) JSONObject {
	return JSONObject{"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": id}
}

// RemoveSnapshot returns the update that expires a snapshot.
func RemoveSnapshot(id int64) JSONObject {
	return JSONObject{"action": "remove-snapshots", "snapshot-ids": []int64{id}}
}

// SetProperty returns the update that sets a table property.
func SetProperty(name, value string) JSONObject {
	return JSONObject{"action": "set-properties", "updates": JSONObject{name: value}}
}

// SetStatistics returns the update that registers a file as a snapshot's statistics.
func SetStatistics(id int64, location string) JSONObject {
	return JSONObject{"action": "set-statistics", "snapshot-id": id, "statistics": JSONObject{
		"snapshot-id": id, "statistics-path": location, "file-size-in-bytes": 9, "file-footer-size-in-bytes": 4,
		"blob-metadata": []any{},
	}}
}

// CommitJSON sends updates to enginecommit.Apply without requirements, and returns the outcome.
func CommitJSON(t *testing.T, tb *tables.Table, updates ...any) error {
	t.Helper()
	raw, err := json.Marshal(updates)
	if err != nil {
		t.Fatal(err)
	}
	var u table.Updates
	if err := json.Unmarshal(raw, &u); err != nil {
		t.Fatal(err)
	}

	_, err = enginecommit.Apply(t.Context(), tb, validate.NewTurns(64<<20), enginecommit.Request{Updates: u})
	return err
}

// StoreList writes a manifest list for the snapshot after a state.
func StoreList(t *testing.T, tb *tables.Table, s *tables.State, list []iceberg.ManifestFile) string {
	var raw bytes.Buffer
	RequireOK(t, iceberg.WriteManifestList(2, &raw, 1, nil, new(s.Metadata().LastSequenceNumber()+1), 0, list))
	location := s.Location() + "/metadata/" + rand.Text() + ".avro"
	RequireOK(t, tb.Chain.Store.Put(t.Context(), location, &raw))
	return location
}
