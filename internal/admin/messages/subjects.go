package messages

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

// subjectMaxAge is how long a Decoder uses a subject's versions before it looks for new ones.
const subjectMaxAge = 2 * time.Second

type topicPart struct {
	topic string
	part  schema.Part
}

// namedSubject decodes one topic's keys or values that have no schema id.
type namedSubject struct {
	registry schema.Subjects
	versions unprefixed.Versions
	reader   *unprefixed.Reader
	readAt   time.Time
}

// UseSubjects has the decoder also read a topic's keys and values that have no schema id.
func (d *Decoder) UseSubjects(registry schema.Subjects, topic string, subjects topicconfig.Subjects) {
	for _, part := range []schema.Part{schema.Key, schema.Value} {
		if subject := unprefixed.SubjectOf(subjects, part); subject.Name != "" {
			d.subjects[topicPart{topic, part}] = &namedSubject{
				registry: registry, versions: unprefixed.Versions{Subject: subject},
			}
		}
	}
}

// current returns a reader with the subject's recent versions, or nil for a nil subject.
func (n *namedSubject) current(ctx context.Context) (*unprefixed.Reader, error) {
	if n == nil {
		return nil, nil
	}
	if time.Since(n.readAt) < subjectMaxAge {
		return n.reader, nil
	}

	versions, err := n.versions.Current(ctx, n.registry)
	if err != nil {
		return nil, err
	}
	if n.reader == nil || !versions.Equal(n.versions) {
		n.reader, err = unprefixed.Load(ctx, n.registry, versions)
		if err != nil {
			return nil, err
		}
	}

	n.versions = versions
	n.readAt = time.Now()
	return n.reader, nil
}

// failure is the result for data that the subject cannot decode. It is nil for a nil subject.
func (n *namedSubject) failure(cause error) *Decoded {
	if n == nil {
		return nil
	}
	return &Decoded{Subject: n.versions.Name, Err: cause}
}

// FitTopic makes the encoders write what a topic's other producers do. If the topic decodes an encoder's schema without
// an id, its consumers expect none.
func (e Encoders) FitTopic(ctx context.Context, registry schema.Subjects, subjects topicconfig.Subjects) error {
	if err := e.Key.fit(ctx, registry, subjects.Key); err != nil {
		return err
	}
	return e.Value.fit(ctx, registry, subjects.Value)
}

func (e *Encoder) fit(ctx context.Context, registry schema.Subjects, subject topicconfig.Subject) error {
	if e == nil || subject.Name == "" || e.Schema.Format() == schema.JSON {
		return nil
	}
	versions, err := unprefixed.Versions{Subject: subject}.Current(ctx, registry)
	if err != nil || !slices.Contains(versions.IDs, e.ID) {
		return err
	}
	if e.Schema.Format() == schema.Avro {
		e.unprefixed = true
		return nil
	}

	expected := unprefixed.Messages(e.Schema, subject.Message)
	if len(expected) == 0 {
		return fmt.Errorf("schema %d has no message %q, which the topic names", e.ID, subject.Message)
	}
	if e.Message == "" {
		e.Message = string(expected[0].FullName())
	}
	isExpected := func(m protoreflect.MessageDescriptor) bool { return slices.Contains(expected, m) }
	e.unprefixed = slices.ContainsFunc(unprefixed.Messages(e.Schema, e.Message), isExpected)
	return nil
}
