package topicconfig

import (
	"strings"
	"testing"
)

func TestClusteringNeedsOneColumnOfAnUncompactedTopic(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, c := range []struct {
		format               int
		column, policy, want string
	}{
		{5, "customer", "delete", ""},
		{5, "key", "delete", ""},
		{4, "", "compact", ""},
		{4, "customer", "delete", "korvet upgrade"},
		{5, "customer", "compact,delete", "cannot be clustered"},
		{5, "a,b", "delete", "only one column"},
		{5, "Timestamp", "delete", "key or a typed column"},
		{5, "a\x1b[2Jb", "delete", "name of a column"},
	} {
		s.SetFormat(c.format)
		own, err := s.Create("t", map[string]string{
			remoteStorageEnable: "true", valueFormat: "json", clusterBy: c.column, cleanupPolicy: c.policy,
		})
		accepted := err == nil && s.Effective("t", own).RemoteClusterBy == c.column
		if accepted != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
