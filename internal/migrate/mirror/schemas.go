package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/schemacopy"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/schema"
)

// schemaFollower copies all subjects in passes, and single schemas ahead of the first record that names them.
type schemaFollower struct {
	*schemacopy.Copier

	mu           sync.Mutex
	handled      map[lookUp]bool
	misses       map[string]*misses // by the subject that is usual for a topic's keys or values
	failingSince time.Time
}

func newSchemaFollower(o Options, n *notices) *schemaFollower {
	copier := schemacopy.New(schemacopy.Options{
		From: o.FromRegistry, To: o.ToRegistry, Selects: o.Subjects.matchSubject,
		Notice: func(about, text string) { n.add("schemas "+about, "%s", text) },
	})
	return &schemaFollower{Copier: copier, handled: map[lookUp]bool{}, misses: map[string]*misses{}}
}

// matchSubject includes all subjects unless a pattern includes some. A subject may have slashes and brackets.
func (ps Patterns) matchSubject(subject string) bool {
	if slices.Contains(ps, "!"+subject) {
		return false
	}
	flat := strings.NewReplacer("/", "\x00")
	var globs Patterns
	for _, p := range ps {
		globs = append(globs, flat.Replace(p))
	}
	if !ps.includeAny() || slices.Contains(ps, subject) {
		globs = append(globs, "*")
	}
	return globs.matchName(flat.Replace(subject))
}

func (f *schemaFollower) follow(ctx context.Context, mirrors []topic) error {
	var list []string
	for i := range mirrors {
		list = append(list, mirrors[i].name)
	}

	err := f.Copy(ctx, list)
	if schemacopy.IsFinal(err) {
		return kafkaadmin.Permanent(err)
	}
	return err
}

// Data that is not in the wire format may look as if it named any id. So the keys or values of a topic get only a few
// look-ups that find nothing, and then one in missPause.
const (
	freeMisses  = 16
	missPause   = 10 * time.Second
	idsPerFetch = 256
	maxHandled  = 100_000
)

// lookUp is an id in a topic's keys or values. Topics that share an id may have different versions before it.
type lookUp struct {
	id      schema.ID
	subject string
}

type misses struct {
	count int
	last  time.Time
}

// copyNamed copies the schemas that batches name, so that no consumer and no table meets a record before its schema.
// After an error the batches must wait, for at most migrate.RetryTimeout, and not for a schema that is refused.
func (f *schemaFollower) copyNamed(ctx context.Context, topic string, batches []byte) error {
	ids, err := namedSchemas(batches)
	if err != nil {
		return err
	}
	for id, part := range ids {
		subject := part.Subject(topic)
		if !f.shouldLookUp(id, subject) {
			continue
		}
		found, err := f.CopyID(ctx, id, subject)
		if !f.settle(id, subject, found, err) {
			return fmt.Errorf("copy schema %s: %v", id, err) // not wrapped: it is retried whatever its code
		}
		if err != nil {
			lacking := "their schema"
			if found {
				lacking = "checking the versions before their schema"
			}
			f.Notice("ids "+subject, fmt.Sprintf("records of topic %s are copied without %s %s: %v",
				topic, lacking, id, err))
		}
	}
	return nil
}

// namedSchemas returns the first ids in the keys and values of batches.
func namedSchemas(batches []byte) (map[schema.ID]schema.Part, error) {
	ids := map[schema.ID]schema.Part{}
	counts := map[schema.Part]int{}
	note := func(part schema.Part, data, headers []byte) {
		envelope, err := schema.Parse(part, data, headers)
		isID := err == nil && envelope.ID != schema.ID{} && envelope.ID.Number >= 0
		if isID && ids[envelope.ID] == "" && counts[part] < idsPerFetch {
			ids[envelope.ID] = part
			counts[part]++
		}
	}
	err := eachRecord(batches, func(r *record.Record, _ batch.Codec) {
		note(schema.Value, r.Value, r.Headers)
		note(schema.Key, r.Key, r.Headers)
	})
	return ids, err
}

func (f *schemaFollower) shouldLookUp(id schema.ID, subject string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := f.misses[subject]
	return !f.handled[lookUp{id, subject}] && (m == nil || m.count < freeMisses || time.Since(m.last) > missPause)
}

// settle records the result of a look-up, and reports whether the records may go on.
func (f *schemaFollower) settle(id schema.ID, subject string, found bool, err error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil || schemacopy.IsFinal(err) {
		f.failingSince = time.Time{}
	} else if f.failingSince.IsZero() {
		f.failingSince = time.Now()
	}
	if !f.failingSince.IsZero() && time.Since(f.failingSince) < migrate.RetryTimeout {
		return false
	}
	if len(f.handled) == maxHandled {
		clear(f.handled)
	}
	f.handled[lookUp{id, subject}] = true
	if !found {
		if f.misses[subject] == nil {
			f.misses[subject] = &misses{}
		}
		f.misses[subject].count++
		f.misses[subject].last = time.Now()
	}
	return true
}
