package topicconfig

import (
	"slices"
	"strings"
	"unicode"
)

// maxClusterByBytes bounds the name of the column to cluster by.
const maxClusterByBytes = 1024

// unclusterable lists the fixed columns other than the key.
var unclusterable = []string{"partition", "kafka_partition", "offset", "timestamp", "append_time", "value", "headers"}

// ClusterByName is the setting that names the column by which a table is clustered.
const ClusterByName = clusterBy

// ClusterBy returns the column that a topic's overrides cluster its table by, or "".
func ClusterBy(own map[string]string) string { return strings.TrimSpace(own[clusterBy]) }

func checkClusterBy(v string) string {
	switch {
	case len(v) > maxClusterByBytes || strings.ContainsFunc(v, unicode.IsControl):
		return "Value must be the name of a column"
	case strings.Contains(v, ","):
		return "A table can be clustered by only one column"
	}
	return ""
}

// checkClustering refuses clustering by a fixed column other than the key, and for a compacted topic.
func (s *Schema) checkClustering(topic string, own map[string]string) error {
	if ClusterBy(own) == "" {
		return nil
	}

	plain, hasPrefix := strings.CutPrefix(strings.ToLower(ClusterBy(own)), own[ColumnPrefixName])
	if hasPrefix && slices.Contains(unclusterable, plain) {
		return s.refuse(topic, own, clusterBy,
			"Value must be key or a typed column. Files are already in order of partition, offset and time")
	}
	if s.compacted(topic, own) {
		return s.refuse(topic, own, clusterBy, "A topic with %s=compact cannot be clustered", cleanupPolicy)
	}
	return nil
}
