package topicconfig

import (
	"strings"
	"testing"
)

func TestClusteringNeedsOneColumnOfAnUncompactedTopic(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, c := range []struct {
		column, policy, want string
	}{
		{"customer", "delete", ""},
		{"key", "delete", ""},
		{"", "compact", ""},
		{"customer", "compact,delete", "cannot be clustered"},
		{"a,b", "delete", "only one column"},
		{"_kafka_Timestamp", "delete", "key or a typed column"},
		{"a\x1b[2Jb", "delete", "name of a column"},
	} {
		own, err := s.Create("t", map[string]string{
			remoteStorageEnable: "true", valueFormat: "json", clusterBy: c.column, cleanupPolicy: c.policy,
		})
		accepted := err == nil && s.Effective("t", own).RemoteClusterBy == c.column
		if accepted != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
