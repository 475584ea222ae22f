package console

import (
	"cmp"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type producedRecord struct {
	messages.Record
	Warning string `json:"warning,omitempty"`
}

type produceRequest struct {
	messages.Record
	KeySubject   string `json:"key_subject,omitempty" doc:"Encodes the key, which is JSON text, with its latest schema."`
	ValueSubject string `json:"value_subject,omitempty" doc:"The same for the value."`
	Message      string `json:"message,omitempty" doc:"The value's Protobuf message. By default, the first."`
}

func produce(q *request, r produceRequest) (p producedRecord, err error) {
	t, err := q.topic(acl.Write)
	if err != nil {
		return p, err
	}
	r.Topic = t.Name
	record, err := r.ToKafka()
	if err != nil {
		return p, invalid("%v", err)
	} else if record.Partition >= t.Partitions {
		return p, invalid("the topic's last partition is %d", t.Partitions-1)
	}
	if t.Config.Compact && record.Key == nil {
		return p, errNoKey(t)
	}

	key, keyErr := q.encoder(r.KeySubject, "")
	value, valueErr := q.encoder(r.ValueSubject, r.Message)
	if err := cmp.Or(keyErr, valueErr); err != nil {
		return p, err
	}
	encoders := messages.Encoders{Key: key, Value: value}
	if err := encoders.FitTopic(q.ctx, &callerSchemas{q: q}, t.Config.Subjects()); err != nil {
		return p, err
	}
	doubtful, err := encoders.Encode(record)
	if err != nil {
		return p, invalid("%v", err)
	}

	warnings, err := q.placeByKey(t, record)
	if err != nil {
		return p, err
	}
	warnings = append(warnings, q.unencodedParts(t, record)...)
	for _, w := range doubtful {
		warnings = append(warnings, w.Text)
	}
	if warning := units.TimestampWarning(r.Timestamp); warning != "" {
		warnings = append(warnings, "the timestamp "+warning)
	}
	p.Warning = strings.Join(warnings, "; ")
	p.Record, err = messages.Write(q.ctx, q.kafka, record)
	return p, explainRefusal(t, err)
}

func errNoKey(t *metadata.Topic) error {
	return invalid("topic %s is compacted, so the record needs a key", t.Name)
}

// explainRefusal words the refusals of a record for which Kafka's client keeps only the error code.
func explainRefusal(t *metadata.Topic, err error) error {
	switch {
	case errors.Is(err, kerr.InvalidRecord): // The key was checked before.
		return invalid("topic %s validates its records, and this one does not have the topic's schemas: "+
			"encode it with the topic's subjects", t.Name)
	case errors.Is(err, kerr.PolicyViolation) && t.Config.Mirror:
		return invalid("topic %s is a mirror, which is read-only until 'korvet migrate --cutover'", t.Name)
	case errors.Is(err, kerr.PolicyViolation) && t.Config.MaterializedView:
		return invalid("topic %s belongs to a materialized view, and only the view writes to it", t.Name)
	}
	return err
}
