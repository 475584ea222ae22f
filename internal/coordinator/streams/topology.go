// Package streams derives the internal topics and the tasks of a Kafka Streams application from its topology, and assigns
// the tasks to its members (KIP-1071). All functions are pure. Package group holds the members.
package streams

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"
)

// ErrInvalidTopology marks a topology that cannot run, whichever topics exist.
var ErrInvalidTopology = errors.New("invalid topology")

// maxSubtopologies bounds the time that Resolve takes, which can grow with the square of their number.
const maxSubtopologies = 2000

// Topology is the topics that an application reads and writes. It is stored as JSON, and not changed once it is valid.
type Topology struct {
	Epoch         int32         `json:"epoch"`
	Subtopologies []Subtopology `json:"subtopologies"`
}

// Subtopology is a part of an application that runs once for each partition of its inputs.
type Subtopology struct {
	ID                 string          `json:"id"`
	Sources            []string        `json:"sources,omitempty"`
	RepartitionSources []InternalTopic `json:"repartition_sources,omitempty"`
	RepartitionSinks   []string        `json:"repartition_sinks,omitempty"`
	Changelogs         []InternalTopic `json:"changelogs,omitempty"`
	// Copartitioned lists groups of inputs that are joined, and so need the same number of partitions.
	Copartitioned [][]string `json:"copartitioned,omitempty"`
}

// InternalTopic is a topic that the broker creates for an application.
type InternalTopic struct {
	Name              string            `json:"name"`
	Partitions        int32             `json:"partitions,omitempty"`         // 0: follows from the other topics
	ReplicationFactor int16             `json:"replication_factor,omitempty"` // only shown
	Configs           map[string]string `json:"configs,omitempty"`
}

// Inputs lists the topics that the subtopology consumes.
func (s *Subtopology) Inputs() []string {
	return slices.Concat(s.Sources, namesOf(s.RepartitionSources))
}

func namesOf(topics []InternalTopic) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	return names
}

// Topics lists all topics of the topology, sorted.
func (t *Topology) Topics() []string {
	var names []string
	for _, s := range t.Subtopologies {
		names = append(names, slices.Concat(s.Inputs(), s.RepartitionSinks, namesOf(s.Changelogs))...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Normalize sorts all lists, so that topologies can be compared, and then validates the topology.
func (t *Topology) Normalize() error {
	if n := len(t.Subtopologies); n > maxSubtopologies {
		return fmt.Errorf("%w: it has %d subtopologies, more than %d", ErrInvalidTopology, n, maxSubtopologies)
	}

	t.sort()

	readers := map[string]string{}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if i > 0 && s.ID == t.Subtopologies[i-1].ID {
			return fmt.Errorf("%w: two subtopologies have the id %q", ErrInvalidTopology, s.ID)
		}
		if err := s.check(readers); err != nil {
			return fmt.Errorf("%w: subtopology %q: %w", ErrInvalidTopology, s.ID, err)
		}
	}
	return t.checkReachable()
}

func (t *Topology) sort() {
	slices.SortFunc(t.Subtopologies, func(a, b Subtopology) int { return compareIDs(a.ID, b.ID) })

	byName := func(a, b InternalTopic) int { return cmp.Compare(a.Name, b.Name) }
	for _, s := range t.Subtopologies {
		slices.Sort(s.Sources)
		slices.Sort(s.RepartitionSinks)
		slices.SortFunc(s.RepartitionSources, byName)
		slices.SortFunc(s.Changelogs, byName)
		for _, joined := range s.Copartitioned {
			slices.Sort(joined)
		}
		slices.SortFunc(s.Copartitioned, slices.Compare)
	}
}

// compareIDs orders the ids of subtopologies, which Kafka Streams numbers.
func compareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// check validates a subtopology. readers has the subtopology that reads each topic, and gains this one's inputs.
func (s *Subtopology) check(readers map[string]string) error {
	inputs := s.Inputs()
	switch {
	case !utf8.ValidString(s.ID):
		return errors.New("its id is not UTF-8")
	case len(inputs) == 0:
		return errors.New("it reads no topic")
	}

	for _, name := range inputs {
		if other, taken := readers[name]; taken {
			return fmt.Errorf("topic %s is already read by subtopology %q", name, other)
		}
		readers[name] = s.ID
	}

	for _, topic := range s.RepartitionSources {
		if topic.Partitions < 0 {
			return fmt.Errorf("repartition topic %s asks for %d partitions", topic.Name, topic.Partitions)
		}
	}
	for _, topic := range s.Changelogs {
		if topic.Partitions != 0 {
			return fmt.Errorf("changelog topic %s asks for %d partitions, but must have one for each task",
				topic.Name, topic.Partitions)
		}
	}
	return nil
}

// checkReachable checks that every repartition topic gets a number of partitions, once the source topics exist.
func (t *Topology) checkReachable() error {
	counts := t.propagate(func(string) int32 { return 1 })
	for _, s := range t.Subtopologies {
		for _, topic := range s.RepartitionSources {
			if counts[topic.Name] == 0 {
				return fmt.Errorf("%w: no source topic leads to repartition topic %s", ErrInvalidTopology, topic.Name)
			}
		}
	}
	return nil
}

// Difference names the first difference of t from another normalized topology. It returns "" if they are equal.
func (t *Topology) Difference(from *Topology) string {
	if t.Epoch != from.Epoch {
		return fmt.Sprintf("its epoch is %d instead of %d", t.Epoch, from.Epoch)
	}
	if len(t.Subtopologies) != len(from.Subtopologies) {
		return fmt.Sprintf("it has %d subtopologies instead of %d", len(t.Subtopologies), len(from.Subtopologies))
	}

	for i := range t.Subtopologies {
		if part := t.Subtopologies[i].differingPart(&from.Subtopologies[i]); part != "" {
			return fmt.Sprintf("subtopology %q differs in its %s", t.Subtopologies[i].ID, part)
		}
	}
	return ""
}

func (s *Subtopology) differingPart(from *Subtopology) string {
	switch {
	case s.ID != from.ID:
		return "id"
	case !slices.Equal(s.Sources, from.Sources):
		return "source topics"
	case !slices.Equal(s.RepartitionSinks, from.RepartitionSinks),
		!slices.EqualFunc(s.RepartitionSources, from.RepartitionSources, InternalTopic.equal):
		return "repartition topics or their settings"
	case !slices.EqualFunc(s.Changelogs, from.Changelogs, InternalTopic.equal):
		return "changelog topics or their settings"
	case !slices.EqualFunc(s.Copartitioned, from.Copartitioned, slices.Equal):
		return "joins"
	}
	return ""
}

func (t InternalTopic) equal(other InternalTopic) bool {
	return t.Name == other.Name && t.Partitions == other.Partitions && maps.Equal(t.Configs, other.Configs)
}
