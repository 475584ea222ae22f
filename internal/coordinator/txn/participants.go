package txn

import (
	"maps"
	"net/url"
	"slices"

	"github.com/google/uuid"
)

// Participants are the partitions that a transaction writes to and the groups that it commits offsets for.
type Participants struct {
	Partitions map[uuid.UUID][]int32 `json:"partitions,omitempty"` // by topic id; sorted in a State
	Groups     []Name                `json:"groups,omitempty"`
}

// Name is a string chosen by a client. It is escaped in JSON, which would otherwise replace invalid UTF-8.
type Name string

// MarshalText implements encoding.TextMarshaler.
func (n Name) MarshalText() ([]byte, error) { return []byte(url.PathEscape(string(n))), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (n *Name) UnmarshalText(text []byte) error {
	name, err := url.PathUnescape(string(text))
	*n = Name(name)
	return err
}

// Group returns the participants that consist of one group.
func Group(name string) Participants { return Participants{Groups: []Name{Name(name)}} }

// AddPartition appends a partition in place.
func (p *Participants) AddPartition(topic uuid.UUID, index int32) {
	if p.Partitions == nil {
		p.Partitions = map[uuid.UUID][]int32{}
	}
	p.Partitions[topic] = append(p.Partitions[topic], index)
}

// Len counts the partitions and groups.
func (p Participants) Len() int {
	n := len(p.Groups)
	for _, indexes := range p.Partitions {
		n += len(indexes)
	}
	return n
}

// HasPartition reports whether p, which must be sorted, contains a partition.
func (p Participants) HasPartition(topic uuid.UUID, index int32) bool {
	_, found := slices.BinarySearch(p.Partitions[topic], index)
	return found
}

// Union returns the participants of both, without changing either. The result is sorted if p is.
func (p Participants) Union(other Participants) Participants {
	all := Participants{Partitions: make(map[uuid.UUID][]int32, len(p.Partitions)), Groups: merge(p.Groups, other.Groups)}
	maps.Copy(all.Partitions, p.Partitions)
	for topic, indexes := range other.Partitions {
		all.Partitions[topic] = merge(p.Partitions[topic], indexes)
	}
	return all
}

func merge[T int32 | Name](a, b []T) []T {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Clone(slices.Compact(all)) // a request may repeat a partition many times
}

// without returns, sorted, the participants of p that are not in the sorted set other.
func (p Participants) without(other Participants) Participants {
	var rest Participants
	for topic, indexes := range p.Partitions {
		for _, index := range indexes {
			if !other.HasPartition(topic, index) {
				rest.AddPartition(topic, index)
			}
		}
		slices.Sort(rest.Partitions[topic])
	}
	for _, name := range p.Groups {
		if !slices.Contains(other.Groups, name) {
			rest.Groups = append(rest.Groups, name)
		}
	}
	return rest
}
