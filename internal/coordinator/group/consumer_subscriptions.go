package group

import (
	"maps"
	"slices"

	"github.com/google/uuid"
)

// subscriptions resolves the names and regular expressions that a consumer group's members subscribe to.
type subscriptions struct {
	members map[string]*consumerMember // the roster's own map
	regexps map[string]*topicRegexp    // the expressions that members subscribe to
	// img is the latest view of the topics. It is nil after the group was restored or became empty.
	img Image
}

// subscribes reports whether a topic exists and the member subscribes to it.
func (s *subscriptions) subscribes(m *consumerMember, id uuid.UUID) bool {
	t, exists := s.img.ByID(id)
	if !exists {
		return false
	}
	for _, names := range [][]string{m.topics, s.matchedFor(m)} {
		if _, found := slices.BinarySearch(names, t.Name); found {
			return true
		}
	}
	return false
}

// includes reports whether any member subscribes to topic, by name or by regular expression.
func (s *subscriptions) includes(topic string) bool {
	for _, m := range s.members {
		if _, found := slices.BinarySearch(m.topics, topic); found {
			return true
		}
	}
	for _, r := range s.regexps {
		if r.re.MatchString(topic) {
			return true
		}
	}
	return false
}

// subscribers returns an assignor's input: the members, and the existing topics that they subscribe to, sorted by id.
func (s *subscriptions) subscribers(members []*consumerMember) ([]subscriber, []Topic) {
	index := make(map[string]int)
	topics := slices.SortedFunc(maps.Values(s.subscribedTopics()),
		func(a, b Topic) int { return compareIDs(a.ID, b.ID) })
	for i, t := range topics {
		index[t.Name] = i
	}
	subscribers := make([]subscriber, 0, len(members))
	for _, m := range members {
		subscribers = append(subscribers, subscriber{
			id: m.id, instance: m.instance, topics: s.topicIndexes(m, index), current: m.target,
		})
	}
	return subscribers, topics
}

// topicIndexes lists a member's topics by their index, ascending.
func (s *subscriptions) topicIndexes(m *consumerMember, index map[string]int) []int {
	list := make([]int, 0, len(m.topics))
	for _, names := range [][]string{m.topics, s.matchedFor(m)} {
		for _, name := range names {
			if i, exists := index[name]; exists {
				list = append(list, i)
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// subscribedTopics returns the existing topics that any member subscribes to, by name.
func (s *subscriptions) subscribedTopics() map[string]Topic {
	topics := make(map[string]Topic)
	add := func(names []string) {
		for _, name := range names {
			if _, known := topics[name]; known {
				continue
			}
			if t, exists := s.img.Topic(name); exists {
				topics[name] = t
			}
		}
	}
	unrestricted := make(map[string]bool)
	for _, m := range s.members {
		add(m.topics)
		if m.access.restricted {
			add(s.matchedFor(m))
		} else {
			unrestricted[m.regexp] = true
		}
	}
	for re := range unrestricted {
		add(s.matched(re))
	}
	return topics
}

// hashTopics hashes the names, ids and partition counts of the subscribed topics. It returns 0 if there are none.
func (s *subscriptions) hashTopics() uint64 {
	var sum uint64
	for _, t := range s.subscribedTopics() {
		sum += hashTopic(t)
	}
	return sum
}
