package erasecommand

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
)

// Search describes what must be gone after an erasure. A record matches if it has the text or satisfies the expression.
type Search struct {
	Name       string // in the report, which must not repeat the text
	Text       string // in a key, a value, a header or the name of a column; may be empty
	IgnoreCase bool
	Expression *filter.Expression // may be nil
	Decoder    *messages.Decoder
}

// readsKeys reports whether the search can recognize a tombstone, which has no value.
func (s *Search) readsKeys() bool { return s.Text != "" || s.Expression.Reads("key") }

func (s *Search) matchesName(name string) bool {
	if s.IgnoreCase {
		return s.Text != "" && strings.Contains(strings.ToLower(name), strings.ToLower(s.Text))
	}
	return s.Text != "" && strings.Contains(name, s.Text)
}

// checks applies all searches of an erasure.
type checks []*check

func newChecks(searches []Search) (all checks) {
	for _, s := range searches {
		all = append(all, newCheck(s))
	}
	return all
}

func (all checks) judge(ctx context.Context, r *kgo.Record) (highest verdict, _ error) {
	for _, c := range all {
		v, err := c.judge(ctx, r)
		if err != nil {
			return unrelated, err
		}
		highest = max(highest, v)
	}
	return highest, nil
}

// judgeFields is judge for a row whose value was dropped, and whose fields stand in for it as JSON. respelled names those
// that the record may have had in another form: an expression that reads one proves nothing by not matching.
func (all checks) judgeFields(ctx context.Context, r *kgo.Record, respelled []string) (verdict, error) {
	namesSchema := func(h kgo.RecordHeader) bool { return h.Key == schema.Value.Header() }
	r.Headers = slices.DeleteFunc(r.Headers, namesSchema)
	v, err := all.judge(ctx, r)

	readsRespelled := func(c *check) bool { return slices.ContainsFunc(respelled, c.readsField) }
	if slices.ContainsFunc(all, readsRespelled) {
		v = max(v, unreadable)
	}
	return v, err
}

// readsField reports whether the expression has a path into the value with a step of a name.
func (c *check) readsField(name string) bool {
	reads, known := c.readNames[name]
	if known {
		return reads
	}

	step := regexp.MustCompile(`^value.*\W` + regexp.QuoteMeta(name) + `(\W|$)`)
	c.readNames[name] = slices.ContainsFunc(c.fields, func(f filter.Field) bool { return step.MatchString(f.Name) })
	return c.readNames[name]
}

func (all checks) readKeys() bool { return slices.ContainsFunc(all, (*check).readsKeys) }

func (all checks) matchName(name string) bool {
	return slices.ContainsFunc(all, func(c *check) bool { return c.matchesName(name) })
}
