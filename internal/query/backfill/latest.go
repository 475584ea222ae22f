package backfill

import (
	"encoding/json"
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
