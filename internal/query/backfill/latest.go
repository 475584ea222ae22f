package backfill

import (
	"encoding/json"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/query/catalogrelay"
)

// AsOf returns the catalog's response to the loading of a table, such that a transaction which began at a time reads the
// table's latest version. DuckDB would otherwise go back to the version of that time, which may have awaited a backfill,
// and which has no guards. The times of later snapshots are then wrong, so the statements must not read the history.
func AsOf(response []byte, began time.Time) ([]byte, error) {
	var loaded struct {
		Metadata struct {
			UpdatedMs int64 `json:"last-updated-ms"`
		}
	}
	beganMs := began.UnixMilli() - 1
	if json.Unmarshal(response, &loaded) != nil || loaded.Metadata.UpdatedMs < beganMs {
		return response, nil // DuckDB reports a malformed response.
	}

	return catalogrelay.EditMetadata(response, func(metadata map[string]any) {
		metadata["last-updated-ms"] = beganMs
		for _, list := range []string{"snapshots", "snapshot-log"} {
			entries, _ := metadata[list].([]any)
			for _, entry := range entries {
				snapshot, _ := entry.(map[string]any)
				backdate(snapshot, snapshot["snapshot-id"] == metadata["current-snapshot-id"], beganMs)
			}
		}
	})
}

// noSchema is the id of a schema that no table has.
const noSchema = math.MaxInt32

// AsOfWithoutTravel is AsOf for statements that may read the history. If it dates the current snapshot back, time travel
// to that snapshot fails, since it would give the newest rows for an earlier time, and blocked is true. Only time travel
// uses a snapshot's own schema, so the snapshot gets one that does not exist.
func AsOfWithoutTravel(response []byte, began time.Time) (_ []byte, blocked bool, err error) {
	response, err = catalogrelay.EditMetadata(response, func(metadata map[string]any) {
		snapshots, _ := metadata["snapshots"].([]any)
		for _, entry := range snapshots {
			snapshot, _ := entry.(map[string]any)
			written, _ := snapshot["timestamp-ms"].(json.Number)
			ms, _ := written.Int64() // DuckDB reports a malformed response.
			if snapshot["snapshot-id"] == metadata["current-snapshot-id"] && ms >= began.UnixMilli() {
				snapshot["schema-id"] = noSchema
				blocked = true
			}
		}
	})
	if err != nil {
		return nil, false, err
	}

	response, err = AsOf(response, began)
	return response, blocked, err
}

// backdate dates a snapshot back, so that the current one is the last one at a time.
func backdate(snapshot map[string]any, isCurrent bool, latestMs int64) {
	if !isCurrent {
		latestMs--
	}

	written, _ := snapshot["timestamp-ms"].(json.Number)
	if ms, err := written.Int64(); err == nil && ms > latestMs {
		snapshot["timestamp-ms"] = latestMs
	}
}
