package api

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/metadata"
)

// maxTopicName is the longest topic name, in characters.
const maxTopicName = 249

// clusterMetadataTopic is the name of KRaft's own log, which no client may create.
const clusterMetadataTopic = "__cluster_metadata"

// checkTopicName applies Kafka's rules for topic names.
func checkTopicName(name string) error {
	invalid := func(why string) error {
		return refuse(kerr.InvalidTopicException, "Topic name is invalid: %s", why)
	}
	switch {
	case name == "":
		return invalid("the empty string is not allowed")
	case name == "." || name == "..":
		return invalid("'.' or '..' is not allowed")
	case len(name) > maxTopicName:
		return invalid(fmt.Sprintf("the length of '%.20s...' is longer than the max allowed length %d",
			name, maxTopicName))
	}
	for i := range len(name) {
		if !isTopicChar(name[i]) {
			return invalid(fmt.Sprintf("'%s' contains one or more characters other than ASCII alphanumerics, "+
				"'.', '_' and '-'", name))
		}
	}
	return nil
}

func isTopicChar(c byte) bool {
	lower := c >= 'a' && c <= 'z'
	upper := c >= 'A' && c <= 'Z'
	digit := c >= '0' && c <= '9'
	return lower || upper || digit || c == '.' || c == '_' || c == '-'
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
