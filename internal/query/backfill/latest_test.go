package backfill

import (
	"strings"
	"testing"
	"time"
)

func TestLaterCommitsAreDatedBeforeATransaction(t *testing.T) {
	const response = `{"config":{},"metadata":{"current-snapshot-id":9007199254740993,"last-updated-ms":3000,` +
		`"snapshots":[{"snapshot-id":1,"timestamp-ms":500},{"snapshot-id":2,"timestamp-ms":2000},` +
		`{"snapshot-id":9007199254740993,"timestamp-ms":3000}]}}`

	for beganMs, want := range map[int64]string{
		5000: response,
		1000: `{"config":{},"metadata":{"current-snapshot-id":9007199254740993,"last-updated-ms":999,` +
			`"snapshots":[{"snapshot-id":1,"timestamp-ms":500},{"snapshot-id":2,"timestamp-ms":998},` +
			`{"snapshot-id":9007199254740993,"timestamp-ms":999}]}}`,
	} {
		if got, err := AsOf([]byte(response), time.UnixMilli(beganMs)); err != nil || string(got) != want {
			t.Errorf("as of %d: got %s, %v, want %s", beganMs, got, err, want)
		}
	}
}

func TestTravelIsBlockedOnlyIfTheCurrentSnapshotIsDatedBack(t *testing.T) {
	const response = `{"metadata":{"last-updated-ms":3000,"current-snapshot-id":2,"snapshots":[
		{"snapshot-id":1,"timestamp-ms":1000,"schema-id":0},{"snapshot-id":2,"timestamp-ms":2000,"schema-id":0}]}}`
	for beganMs, want := range map[int64]int{500: 1, 1500: 1, 2500: 0} {
		edited, blocked, err := AsOfWithoutTravel([]byte(response), time.UnixMilli(beganMs))
		if err != nil || blocked != (want > 0) || strings.Count(string(edited), `"schema-id":0`) != 2-want {
			t.Errorf("from %d: %s, %t, %v", beganMs, edited, blocked, err)
		}
	}
}
