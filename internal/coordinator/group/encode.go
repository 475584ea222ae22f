package group

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// decode restores a stored group of the protocol that its group record names.
func decode(g *Group, st Stored, now time.Time) (machine, error) {
	if st.Group == nil {
		c := newClassic(g, now)
		c.unused = false
		c.generation = st.Generation
		return c, nil
	}
	var record struct {
		Type Type `json:"type"`
	}
	if err := json.Unmarshal(st.Group, &record); err != nil {
		return nil, fmt.Errorf("decode group: %w", err)
	}
	switch record.Type {
	case Classic:
		return decodeClassic(g, st, now)
	case Consumer:
		return decodeConsumer(g, st, now)
	case Share:
		return decodeShare(g, st, now)
	case Streams:
		return decodeStreams(g, st, now)
	default:
		return nil, fmt.Errorf("decode group: unknown type %q", record.Type)
	}
}

// save merges changes into e.Save. They override earlier ones.
func (e *Effects) save(c *Changes) {
	if e.Save == nil {
		e.Save = c
		return
	}
	s := e.Save
	s.Generation = c.Generation
	if c.Group != nil {
		s.Group = c.Group
	}
	s.Gone = slices.DeleteFunc(s.Gone, func(id string) bool { return c.Members[id] != nil })
	if s.Members == nil {
		s.Members = map[string][]byte{}
	}
	for id, m := range c.Members {
		s.Members[id] = m
	}
	for _, id := range c.Gone {
		delete(s.Members, id)
		if !slices.Contains(s.Gone, id) {
			s.Gone = append(s.Gone, id)
		}
	}
}

// encode marshals one of this package's record types, which cannot fail.
func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("encode %T: %v", v, err))
	}
	return b
}
