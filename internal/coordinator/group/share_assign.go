package group

import (
	"maps"
	"slices"

	"github.com/google/uuid"
)

// shareAssignor is the name of the only assignor of share groups.
const shareAssignor = "simple"

// subscribedTopics returns the existing topics that any member subscribes to, sorted by id.
func (s *shareGroup) subscribedTopics() []Topic {
	topics := map[string]Topic{}
	for _, m := range s.members {
		for _, name := range m.Topics {
			if t, exists := s.img.Topic(name); exists {
				topics[name] = t
			}
		}
	}
	return slices.SortedFunc(maps.Values(topics), func(a, b Topic) int { return compareIDs(a.ID, b.ID) })
}

// target returns a member's assignment in this epoch.
func (s *shareGroup) target(id string) partitionSet {
	if s.targets == nil && s.img != nil {
		s.targets = s.assign()
	}
	return s.targets[id]
}

// assign deals each topic's partitions to its subscribers in turn, until every partition has a member and every
// subscriber a partition. Each topic continues where the previous one stopped.
func (s *shareGroup) assign() map[string]partitionSet {
	subscribers, assigned := map[string][]string{}, map[string]map[uuid.UUID][]int32{}
	for _, id := range slices.Sorted(maps.Keys(s.members)) {
		assigned[id] = map[uuid.UUID][]int32{}
		for _, name := range s.members[id].Topics {
			subscribers[name] = append(subscribers[name], id)
		}
	}
	dealt := 0
	for _, t := range s.subscribedTopics() {
		members := subscribers[t.Name]
		for i := range max(len(members), int(t.Partitions)) {
			to := assigned[members[dealt%len(members)]]
			to[t.ID] = append(to[t.ID], int32(i)%t.Partitions)
			dealt++
		}
	}
	targets := make(map[string]partitionSet, len(assigned))
	for id, partitions := range assigned {
		targets[id] = setOfTopics(partitions)
	}
	return targets
}
