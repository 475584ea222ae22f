package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/metadata"
)

// authorizedTopology converts and validates a joining member's topology, and authorizes its topics.
func authorizedTopology(c *call, sent *kmsg.StreamsGroupHeartbeatRequestTopology) (*streams.Topology, error) {
	t := &streams.Topology{Epoch: sent.Epoch}
	for i := range sent.Subtopologies {
		sub, err := subtopologyOf(&sent.Subtopologies[i])
		if err != nil {
			return nil, err
		}
		t.Subtopologies = append(t.Subtopologies, sub)
	}

	topics := t.Topics()
	for _, name := range topics {
		if err := checkTopicName(name); err != nil {
			return nil, refuse(kerr.StreamsInvalidTopology, "The topology uses topic %.300q: %v", name, err)
		}
		if metadata.IsInternal(name) {
			return nil, refuse(kerr.StreamsInvalidTopology, "The topology uses %s, which belongs to the broker.", name)
		}
	}
	if err := c.authorizeTopics(topics); err != nil {
		return nil, err
	}

	return t, t.Normalize()
}

func subtopologyOf(sent *kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) (streams.Subtopology, error) {
	sub := streams.Subtopology{
		ID:                 sent.SubtopologyID,
		Sources:            sent.SourceTopics,
		RepartitionSources: internalTopicsOf(sent.RepartitionSourceTopics),
		RepartitionSinks:   sent.RepartitionSinkTopics,
		Changelogs:         internalTopicsOf(sent.StateChangelogTopics),
	}
	if len(sent.SourceTopicRegex) > 0 {
		return sub, refuse(kerr.InvalidRequest, "Subtopology %q reads the pattern %.100q, which needs "+
			"group.protocol=classic.", sub.ID, sent.SourceTopicRegex[0])
	}

	inputs := sub.Inputs()
	sources, repartitions := inputs[:len(sub.Sources)], inputs[len(sub.Sources):]
	remaining := maxJoinsPerInput * len(inputs)
	for _, g := range sent.CopartitionGroups {
		joinedSources, sourcesValid := pick(sources, g.SourceTopics)
		joinedRepartitions, repartitionsValid := pick(repartitions, g.RepartitionSourceTopics)
		joined := append(joinedSources, joinedRepartitions...)
		remaining -= len(joined)
		if !sourcesValid || !repartitionsValid || remaining < 0 {
			return sub, refuse(kerr.StreamsInvalidTopology,
				"The copartition groups of subtopology %q do not fit its %d inputs.", sub.ID, len(inputs))
		}
		sub.Copartitioned = append(sub.Copartitioned, joined)
	}
	return sub, nil
}

// maxJoinsPerInput bounds a stored topology, which has a name where the request has an index of two bytes. Kafka Streams
// merges copartition groups that share a topic, so it names most inputs once.
const maxJoinsPerInput = 16

// pick returns the names at some indexes, and whether all of those exist.
func pick(names []string, indexes []int16) (picked []string, valid bool) {
	for _, i := range indexes {
		if i < 0 || int(i) >= len(names) {
			return nil, false
		}
		picked = append(picked, names[i])
	}
	return picked, true
}

func internalTopicsOf(sent []kmsg.TopicInfo) (topics []streams.InternalTopic) {
	for _, t := range sent {
		configs := make(map[string]string, len(t.Configs))
		for _, setting := range t.Configs {
			configs[setting.Key] = setting.Value
		}
		topics = append(topics, streams.InternalTopic{
			Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor, Configs: configs,
		})
	}
	return topics
}
