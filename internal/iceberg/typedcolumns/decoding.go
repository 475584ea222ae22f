package typedcolumns

import (
	"cmp"
	"context"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

// Decoding is what a table must know to read records that do not describe themselves. The table stores it as JSON, so
// that every process and every rewrite reads a record in the same way. Most tables have the zero value.
type Decoding struct {
	Key        unprefixed.Versions    `json:"key,omitzero"`
	Value      unprefixed.Versions    `json:"value,omitzero"`
	Flattening topicconfig.Flattening `json:"flattening,omitzero"`
	// PlainJSON means that values which are JSON objects are read without their JSON Schema or Connect's envelope. Convert
	// sets it for a table whose columns came from such values, since their schemas may lack some of those fields.
	PlainJSON bool `json:"plainJSON,omitzero"`

	// Generation rises with each change of the decoding. A file's tally has the generation that it was written with.
	Generation int64 `json:"generation"`
	// StableSince is the last generation that may have changed the cells of a record that could be read before. Later
	// generations only make more records readable.
	StableSince int64 `json:"stableSince"`
	// TopicVersion is the version of the topic's settings that the decoding comes from, so that a process with older
	// settings does not undo them.
	TopicVersion int64 `json:"topicVersion"`
}

// Next returns the decoding for a topic's settings and its subjects' current versions. If that differs from d, it has a
// higher Generation. Next reads the registry only if the topic names a subject.
func (d Decoding) Next(
	ctx context.Context, registry schema.Subjects, config *topicconfig.Effective, topicVersion int64,
) (Decoding, error) {
	next := d
	subjects := topicconfig.Subjects{Key: d.Key.Subject, Value: d.Value.Subject}
	if topicVersion >= d.TopicVersion {
		next.TopicVersion = topicVersion
		subjects = config.TableSubjects(subjects)
		next.Flattening = config.Flattening(d.Flattening)
		next.PlainJSON = d.PlainJSON && !config.AsksForSchemas()
	}

	keysStable, err := follow(ctx, registry, &next.Key, subjects.Key)
	if err != nil {
		return d, err
	}
	valuesStable, err := follow(ctx, registry, &next.Value, subjects.Value)
	if err != nil {
		return d, err
	}

	stable := keysStable && valuesStable && next.Flattening == d.Flattening && next.PlainJSON == d.PlainJSON
	if stable && next.Key.Equal(d.Key) && next.Value.Equal(d.Value) {
		return d, nil
	}

	// An external catalog lets two processes replace the same decoding. The one that knows more must get the higher
	// generation, or files written with the other's would look current.
	addedVersions := max(0, len(next.Key.IDs)-len(d.Key.IDs)) + max(0, len(next.Value.IDs)-len(d.Value.IDs))
	next.Generation += max(1, int64(addedVersions)+next.TopicVersion-d.TopicVersion)
	if !stable {
		next.StableSince = next.Generation
	}
	return next, nil
}

// follow gives v a subject and its current versions, and reports whether the records that v decoded keep their values.
// A version that the registry no longer lists stays, since records may have been written with it.
func follow(
	ctx context.Context, registry schema.Subjects, v *unprefixed.Versions, subject topicconfig.Subject,
) (stable bool, err error) {
	stable = v.Subject == subject
	if !stable {
		*v = unprefixed.Versions{Subject: subject}
	}
	if subject.Name == "" {
		return stable, nil
	}

	before := *v
	*v, err = v.Current(ctx, registry)
	if err != nil || v.Equal(before) {
		return stable, err
	}

	reader, err := unprefixed.Load(ctx, registry, *v)
	if err != nil {
		return false, err
	}
	return stable && reader.Extends(before.IDs), nil
}

// SetDecoding gives the set its table's decoding. Call it before any other method.
func (s *Set) SetDecoding(d Decoding) {
	if d.Generation == 0 {
		return
	}

	s.decoding = &d
	for i := range s.list {
		s.list[i].decoding = s.decoding
	}
}

// orZero lets a nil pointer stand for the zero Decoding.
func (d *Decoding) orZero() Decoding {
	if d == nil {
		return Decoding{}
	}
	return *d
}

// versionsOf returns what decodes the key or value in which a source is.
func (d Decoding) versionsOf(source Source) unprefixed.Versions {
	if source == Key {
		return d.Key
	}
	return d.Value
}

// subjectOf returns the subject that the topic names for a source, or else the one that serializers use.
func (s *Set) subjectOf(source Source) string {
	part := schema.Value
	if source == Key {
		part = schema.Key
	}
	return cmp.Or(s.decoding.orZero().versionsOf(source).Name, part.Subject(s.topic))
}

// use makes the reader follow a table's decoding. Call it before the first record.
func (r *reader) use(d Decoding) {
	r.decoding = d
	r.keys.Subject = d.Key
	r.values.Subject = d.Value
	if d.Flattening.On {
		r.wants(Value, true)
		r.deleteMarkers = topicconfig.SplitList(d.Flattening.DeleteMarkers)
	}
}
