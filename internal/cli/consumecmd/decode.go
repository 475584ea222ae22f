package consumecmd

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema"
)

// recordDecoder decodes the records of one run of consume --decode.
type recordDecoder struct {
	decoder  *messages.Decoder
	registry schema.Subjects
	warn     func(string)
	warned   bool
}

// useSubjects reads the subjects that some topics name for records without a schema id.
func (d *recordDecoder) useSubjects(ctx context.Context, client *kgo.Client, names []string) {
	if d == nil {
		return
	}
	for _, topic := range names {
		values, _ := topics.SettingValues(ctx, kadm.NewClient(client), topic) // The user may not be allowed to read them.
		d.decoder.UseSubjects(d.registry, topic, topicconfig.SubjectsIn(func(name string) string { return values[name] }))
	}
}

// decode returns a key or value as JSON with its schema's id, or nil if it must be printed as it is.
func (d *recordDecoder) decode(ctx context.Context, r *kgo.Record, part schema.Part) ([]byte, string, error) {
	if d == nil {
		return nil, "", nil
	}
	decoded, err := d.decoder.Decode(ctx, r, part)
	switch {
	case err != nil:
		return nil, "", err
	case decoded != nil && decoded.Err == nil:
		return decoded.JSON, decoded.ID.String(), nil
	case decoded != nil && decoded.Subject != "":
		d.warnOnce(r, fmt.Sprintf("the %s does not match subject %s (%v)", part, decoded.Subject, decoded.Err))
	case decoded != nil:
		d.warnOnce(r, fmt.Sprintf("the %s does not match schema %s (%v)", part, decoded.ID, decoded.Err))
	case part == schema.Value && r.Value != nil:
		d.warnOnce(r, "the value names no registered schema (Avro or Protobuf without a schema id needs the topic "+
			"setting "+topicconfig.ValueSubject+", and the right to read the topic's settings)")
	}
	return nil, "", nil
}

func (d *recordDecoder) warnOnce(r *kgo.Record, problem string) {
	if !d.warned {
		d.warn(fmt.Sprintf("topic %s, partition %d, offset %d: %s; such records are printed as they are", r.Topic,
			r.Partition, r.Offset, problem))
	}
	d.warned = true
}
