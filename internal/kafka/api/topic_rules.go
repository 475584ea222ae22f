package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

// clusterMetadataTopic is the name of KRaft's own log, which no client may create.
const clusterMetadataTopic = "__cluster_metadata"

// checkTopicName applies Kafka's rules for topic names.
func checkTopicName(name string) error {
	if err := topicconfig.CheckName(name); err != nil {
		return refuse(kerr.InvalidTopicException, "Topic name is invalid: %v", err)
	}
	return nil
}

// checkCollision rejects a name that differs from an existing topic's only in '.' and '_', which Kafka's metric names
// do not distinguish.
func checkCollision(name string, topics []*metadata.Topic) error {
	if !strings.ContainsAny(name, "._") {
		return nil
	}
	for _, t := range topics {
		if len(t.Name) == len(name) && t.Name != name &&
			strings.ReplaceAll(t.Name, ".", "_") == strings.ReplaceAll(name, ".", "_") {
			return refuse(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, t.Name)
		}
	}
	return nil
}

// repeated returns the keys that occur more than once.
func repeated[E any](list []E, key func(*E) string) map[string]bool {
	seen := make(map[string]bool, len(list))
	duplicates := map[string]bool{}
	for i := range list {
		k := key(&list[i])
		if seen[k] {
			duplicates[k] = true
		}
		seen[k] = true
	}
	return duplicates
}
