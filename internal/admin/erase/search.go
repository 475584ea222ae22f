package erase

import (
	"strings"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/admin/messages"
)

// Search describes what must be gone after an erasure. A record matches if it has the text or satisfies the expression.
type Search struct {
	Text       string // in a key, a value, a header or the name of a column; may be empty
	IgnoreCase bool
	Expression *filter.Expression // may be nil
	Decoder    *messages.Decoder
}

func (s *Search) isEmpty() bool { return s.Text == "" && s.Expression == nil }

// readsKeys reports whether the search can recognize a tombstone, which has no value.
func (s *Search) readsKeys() bool { return s.Text != "" || s.Expression.Reads("key") }

func (s *Search) matchesName(name string) bool {
	if s.IgnoreCase {
		return s.Text != "" && strings.Contains(strings.ToLower(name), strings.ToLower(s.Text))
	}
	return s.Text != "" && strings.Contains(name, s.Text)
}
