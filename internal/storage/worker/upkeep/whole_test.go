package upkeep_test

import (
	"testing"
	"time"
)

func TestATableThatLacksRecordsKeepsItsSegmentsAndOldFiles(t *testing.T) {
	for _, missing := range []string{"version", "data file"} {
		t.Run(missing, func(t *testing.T) {
			r := newRig(t, map[string]string{"local.retention.ms": "3600000"})
			r.copySegments(2, 10)
			state, files := r.files()
			location := files.Data[0][1].Location
			if missing == "version" {
				location = state.MetadataLocation()
			}
			if err := r.Plain.Delete(t.Context(), []string{location}); err != nil {
				t.Fatal(err)
			}

			r.part.Topic.Config.LocalRetentionMs = 0
			r.settings.NoDelete = false
			r.restart()
			for range 3 {
				r.Tick()
				r.now = r.now.Add(2 * time.Hour)
			}

			r.part.ExpectOffsets(0, 0, 20)
			if r.Count("the table lost committed records") != 1 || r.Count("old files are kept") != 1 {
				t.Errorf("the log lacks a warning, or repeats it:\n%s", r.Logged)
			}
		})
	}
}
