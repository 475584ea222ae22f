// Package unprefixed finds the schema of Avro and Protobuf data that has no schema id, among the versions of the subject
// that its topic names. See docs/adr/unprefixed-records.md.
package unprefixed

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema"
)

// SubjectOf returns the subject that a topic names for a part.
func SubjectOf(subjects topicconfig.Subjects, part schema.Part) topicconfig.Subject {
	if part == schema.Key {
		return subjects.Key
	}
	return subjects.Value
}

// SubjectName returns the subject that a topic names for a part, or else the one that serializers use.
func SubjectName(subjects topicconfig.Subjects, topic string, part schema.Part) string {
	return cmp.Or(SubjectOf(subjects, part).Name, part.Subject(topic))
}

// Versions is a subject together with its schemas at one time. Tables store it as JSON.
type Versions struct {
	topicconfig.Subject
	IDs      []int32 `json:"ids,omitempty"`      // of the versions that the topic includes, oldest first
	Excluded []int32 `json:"excluded,omitempty"` // of the others, which only records with an id have
}

// With returns a copy that also has some of the subject's versions.
func (v Versions) With(versions []schema.Version) Versions {
	for _, version := range versions {
		list := &v.Excluded
		if v.Includes(version.Number) {
			list = &v.IDs
		}
		if !slices.Contains(*list, version.ID) {
			*list = append(slices.Clip(*list), version.ID)
		}
	}
	return v
}

// Equal reports whether both have the same subject and schemas.
func (v Versions) Equal(other Versions) bool {
	return v.Subject == other.Subject && slices.Equal(v.IDs, other.IDs) && slices.Equal(v.Excluded, other.Excluded)
}

// Current is With for the versions that the registry has now.
func (v Versions) Current(ctx context.Context, registry schema.Subjects) (Versions, error) {
	versions, err := registry.Subject(ctx, v.Name)
	if err != nil {
		return v, fmt.Errorf("read subject %s: %w", v.Name, err)
	}
	return v.With(versions), nil
}
