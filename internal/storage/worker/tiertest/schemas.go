package tiertest

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

// Schemas is a schema registry in memory. Add must not be called during a tick.
type Schemas struct {
	Down     atomic.Bool // makes every read fail
	Name     string      // of the only subject, if it is to be found by name
	list     []*schema.Schema
	versions []schema.Version // of the only subject
}

// Schema implements schema.Source.
func (s *Schemas) Schema(_ context.Context, id schema.ID) (*schema.Schema, error) {
	switch {
	case s.Down.Load():
		return nil, errors.New("the registry is down")
	case id.Number < 1 || int(id.Number) > len(s.list):
		return nil, schema.ErrNotFound
	}
	return s.list[id.Number-1], nil
}

// Add registers a schema and returns the prefix of its records.
func (s *Schemas) Add(t testing.TB, format schema.Format, text string) []byte {
	t.Helper()
	compiled, err := schema.Compile(t.Context(), schema.Definition{Format: format, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.list = append(s.list, compiled)
	return slices.Clip(schema.AppendID(nil, schema.ID{Number: int32(len(s.list))}))
}

// AddVersion is Add for the next version of the registry's only subject.
func (s *Schemas) AddVersion(t testing.TB, format schema.Format, text string) []byte {
	t.Helper()
	prefix := s.Add(t, format, text)
	s.versions = append(s.versions, schema.Version{Number: int32(len(s.versions) + 1), ID: int32(len(s.list))})
	return prefix
}

// Numbers implements schema.History.
func (s *Schemas) Numbers(ctx context.Context, ids []schema.ID) (map[schema.ID]int32, error) {
	numbers := map[schema.ID]int32{}
	for _, id := range ids {
		_, err := s.Schema(ctx, id)
		if err == nil {
			numbers[id] = id.Number
		} else if !errors.Is(err, schema.ErrNotFound) {
			return nil, err
		}
	}
	return numbers, nil
}

// Versions implements schema.History.
func (s *Schemas) Versions(_ context.Context, id int32, _ string) ([]schema.Version, error) {
	if !slices.ContainsFunc(s.versions, func(v schema.Version) bool { return v.ID == id }) {
		return nil, nil
	}
	return s.versions, nil
}

// Subject implements schema.Subjects.
func (s *Schemas) Subject(_ context.Context, name string) ([]schema.Version, error) {
	if name != s.Name {
		return nil, nil
	}
	return s.versions, nil
}
