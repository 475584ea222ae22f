// Package validation checks produced records against the schemas of their topic's subjects.
package validation

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

const (
	// maxRefusals bounds the records of one batch that get a reason. The rest of the batch is not examined.
	maxRefusals = 100
	// minRange is the fewest records that are worth a goroutine.
	minRange = 500
)

// Metrics counts batches by result: accepted, refused or unavailable.
type Metrics interface {
	BatchValidated(result string)
}

// Validator is safe for concurrent use. It sends requests only while it is used.
type Validator struct {
	store   *schemastore.Store
	states  *states
	metrics Metrics
}

// New returns a validator.
func New(store *schemastore.Store, metrics Metrics) *Validator {
	return &Validator{store: store, states: &states{store: store}, metrics: metrics}
}

// Check returns the indexes of the records that match no schema of their subject, and the reason for each. It knows
// every schema that was registered before the batch arrived. An error means that the registry cannot be read. Nothing
// refers to the batch afterwards.
func (v *Validator) Check(
	ctx context.Context, topic string, mode topicconfig.Validation, named topicconfig.Subjects, b *batch.Batch,
	arrived time.Time,
) (indexes []int32, reasons []string, err error) {
	c := check{store: v.store, topic: topic, mode: mode, subjects: named}
	state, err := v.states.recent(ctx, arrived)
	if err == nil {
		err = c.run(ctx, state, b)
	}
	if err == nil && c.unknownID {
		// The schema may have been registered on another broker a moment ago.
		var current *schemastore.State
		current, err = v.states.since(ctx, arrived)
		if err == nil && current != state {
			err = c.run(ctx, current, b)
		}
	}
	switch {
	case err != nil:
		v.metrics.BatchValidated("unavailable")
		return nil, nil, fmt.Errorf("read the schemas of topic %s: %w", topic, err)
	case len(c.indexes) > 0:
		v.metrics.BatchValidated("refused")
	case c.checked:
		v.metrics.BatchValidated("accepted")
	}
	return c.indexes, c.reasons, nil
}

// check is the validation of one batch.
type check struct {
	store    *schemastore.Store
	topic    string
	mode     topicconfig.Validation
	subjects topicconfig.Subjects // that the topic names

	state     *schemastore.State
	checked   bool // a key or a value needs a schema
	unknownID bool
	indexes   []int32
	reasons   []string
}

// subject is what the keys or the values of a batch must match.
type subject struct {
	part     schema.Part
	name     string
	versions []schemastore.Version
	reader   *unprefixed.Reader // nil until it is needed, and unless the topic names the subject
	// The ids that the batch has used so far. Nearly all batches have only one.
	last   resolved
	others map[schema.ID]*schema.Schema
}

type resolved struct {
	id     schema.ID
	schema *schema.Schema
}

func (c *check) run(ctx context.Context, state *schemastore.State, b *batch.Batch) error {
	c.state = state
	c.indexes, c.reasons = nil, nil
	if ranges := min(runtime.GOMAXPROCS(0), int(b.Count)/minRange); ranges > 1 {
		return c.inRanges(ctx, b, ranges)
	}
	return c.records(ctx, b.Cursor(), 0, int32(b.Count))
}

// inRanges checks ranges of a large batch concurrently, because a connection's batches are validated in turn.
func (c *check) inRanges(ctx context.Context, b *batch.Batch, ranges int) error {
	checks := make([]check, ranges)
	cursor := b.Cursor()
	var r record.Record
	var group errgroup.Group
	for i := range checks {
		from := int32(i * int(b.Count) / ranges)
		to := int32((i + 1) * int(b.Count) / ranges)
		start := cursor
		checks[i] = *c
		group.Go(func() error { return checks[i].records(ctx, start, from, to) })
		for skipped := from; skipped < to && i < ranges-1; skipped++ {
			cursor.Next(&r)
		}
	}
	err := group.Wait()
	for _, done := range checks {
		n := min(len(done.indexes), maxRefusals-len(c.indexes))
		c.indexes, c.reasons = append(c.indexes, done.indexes[:n]...), append(c.reasons, done.reasons[:n]...)
		c.checked = done.checked
		c.unknownID = c.unknownID || done.unknownID
	}
	return err
}

// records checks the records with indexes in [from, to). The cursor is at the first of them.
func (c *check) records(ctx context.Context, cursor batch.Cursor, from, to int32) error {
	keys, values := c.subject(schema.Key), c.subject(schema.Value)
	c.checked = keys != nil || values != nil
	if !c.checked {
		return nil
	}
	var r record.Record
	for i := from; i < to && len(c.indexes) < maxRefusals && cursor.Next(&r); i++ {
		reason, err := c.part(ctx, keys, r.Key, r.Headers)
		if reason == "" && err == nil {
			reason, err = c.part(ctx, values, r.Value, r.Headers)
		}
		if err != nil {
			return err
		}
		if reason != "" {
			c.indexes, c.reasons = append(c.indexes, i), append(c.reasons, reason)
		}
	}
	return nil
}

// subject returns nil if the part is not validated.
func (c *check) subject(part schema.Part) *subject {
	name := unprefixed.SubjectName(c.subjects, c.topic, part)
	versions := c.state.Versions(name)
	switch c.mode {
	case topicconfig.ValidateBoth, topicconfig.Validation(part):
	case topicconfig.ValidateRegistered:
		if !slices.ContainsFunc(versions, func(v schemastore.Version) bool { return !v.Deleted }) {
			return nil
		}
	default:
		return nil
	}
	return &subject{part: part, name: name, versions: versions}
}

// part returns why a key or a value is refused, or "".
func (c *check) part(ctx context.Context, s *subject, data, headers []byte) (reason string, err error) {
	if s == nil || data == nil {
		return "", nil
	}
	if err := c.loadReader(ctx, s); err != nil {
		return "", err
	}

	reading, err := s.reader.Parse(data, schema.LastHeader(headers, s.part.Header()))
	switch {
	case errors.Is(err, schema.ErrNoID):
		return fmt.Sprintf("the %s must have a schema of subject %q, but has %v (Avro or Protobuf without one needs "+
			"the topic setting schema.%[1]s.subject)", s.part, s.name, err), nil
	case err != nil:
		c.unknownID = true
		return fmt.Sprintf("the %s does not match subject %q: %v", s.part, s.name, err), nil
	case reading.Schema != nil:
		return "", nil
	}

	e := reading.Envelope
	if s.last.schema == nil || s.last.id != e.ID {
		compiled, err := c.resolve(ctx, s, e.ID)
		if err != nil {
			return "", err
		}
		s.last = resolved{e.ID, compiled}
		if compiled == nil {
			c.unknownID = true
			return fmt.Sprintf("the %s has schema %s, which is no version of subject %q", s.part, e.ID, s.name), nil
		}
	}
	if err := codec.Validate(s.last.schema, e); err != nil {
		return fmt.Sprintf("the %s does not match schema %s: %v", s.part, e.ID, err), nil
	}
	return "", nil
}

// loadReader lets a subject that the topic names accept data without a schema id, by its versions that are not deleted.
func (c *check) loadReader(ctx context.Context, s *subject) (err error) {
	named := unprefixed.SubjectOf(c.subjects, s.part)
	if named.Name == "" || s.reader != nil {
		return nil
	}

	live := slices.DeleteFunc(c.state.History(s.name), func(v schema.Version) bool { return v.Deleted })
	s.reader, err = unprefixed.Load(ctx, c.store, unprefixed.Versions{Subject: named}.With(live))
	return err
}

// named returns the version's schema or its twin if that has the id, and otherwise nil.
func (c *check) named(id schema.ID, v schemastore.Version) *schemastore.Entry {
	own := c.state.Entry(schema.ID{Number: v.ID})
	for _, entry := range append([]*schemastore.Entry{own}, c.state.Twins(v.ID)...) {
		byNumber := id.GUID == uuid.Nil && id.Number == entry.ID
		byGUID := id.GUID != uuid.Nil && id.GUID == entry.GUID
		if byNumber || byGUID {
			return entry
		}
	}
	return nil
}

// resolve returns nil unless the subject has a usable version with the id that is not deleted.
func (c *check) resolve(ctx context.Context, s *subject, id schema.ID) (*schema.Schema, error) {
	if s.last.id != (schema.ID{}) {
		if s.others == nil {
			s.others = map[schema.ID]*schema.Schema{}
		}
		s.others[s.last.id] = s.last.schema
	}
	if compiled, ok := s.others[id]; ok {
		return compiled, nil
	}
	for _, v := range slices.Backward(s.versions) {
		entry := c.named(id, v)
		if v.Deleted || entry == nil {
			continue
		}
		compiled, err := c.store.Compiled(ctx, c.state, entry)
		if errors.Is(err, schema.ErrNotFound) {
			return nil, nil
		}
		return compiled, err
	}
	return nil, nil
}
