package erase

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/admin/messages"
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

func (all checks) readKeys() bool { return slices.ContainsFunc(all, (*check).readsKeys) }

func (all checks) matchName(name string) bool {
	return slices.ContainsFunc(all, func(c *check) bool { return c.matchesName(name) })
}
