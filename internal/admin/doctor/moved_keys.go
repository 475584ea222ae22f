package doctor

import (
	"time"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/metadata"
)

// movedKeyFindings reports a table of latest rows that has rows from before its topic got more partitions. Most Kafka
// clients hide the warning that they got at the time.
func movedKeyFindings(topic *metadata.Topic, t *inspect.Table) []Finding {
	if !topic.Config.CompactsInTable() || !t.HasRowsBefore(topic.GrownMs) {
		return nil
	}

	grown := time.UnixMilli(topic.GrownMs).UTC().Format(time.RFC3339)
	return []Finding{Check{Area: "columns", Subject: topic.Name}.Warn(
		"partitions were added at "+grown+", so a key that moved keeps its old row, even if it is updated or deleted",
		"'korvet tables verify' finds the keys with two rows. To be rid of deleted keys too, let your producers write "+
			"every key again and only then DELETE the rows from before that time, or fill a new topic from the source")}
}
