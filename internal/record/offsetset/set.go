// Package offsetset calculates with ranges of a partition's offsets.
package offsetset

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Range is the offsets from From up to, but not including, To.
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Set is ranges in ascending order, none of which is empty or touches the next. Its methods do not modify it.
type Set []Range

// Between returns the offsets in [from, to).
func Between(from, to int64) Set { return Set{}.With(Range{from, to}) }

// With returns the union with ranges, which may be in any order.
func (s Set) With(more ...Range) Set {
	all := slices.Concat(s, more)
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.From, b.From) })

	union := Set{}
	for _, r := range all {
		last := len(union) - 1
		switch {
		case r.From >= r.To:
		case last >= 0 && r.From <= union[last].To:
			union[last].To = max(union[last].To, r.To)
		default:
			union = append(union, r)
		}
	}
	return union
}

// Within returns the set's offsets in [from, to).
func (s Set) Within(from, to int64) Set {
	first, _ := slices.BinarySearchFunc(s, from, func(r Range, offset int64) int { return cmp.Compare(r.To-1, offset) })

	part := Set{}
	for _, r := range s[first:] {
		if max(r.From, from) >= to {
			break
		}
		part = append(part, Range{max(r.From, from), min(r.To, to)})
	}
	return part
}

// From returns the set's offsets at or above one.
func (s Set) From(offset int64) Set { return s.Within(offset, math.MaxInt64) }

// Without returns the offsets that another set lacks.
func (s Set) Without(other Set) Set {
	rest := Set{}
	from := int64(0)
	for _, r := range other {
		rest = append(rest, s.Within(from, r.From)...)
		from = r.To
	}
	return append(rest, s.From(from)...)
}

// Has reports whether an offset is in the set.
func (s Set) Has(offset int64) bool { return len(s.Within(offset, offset+1)) > 0 }

// End returns the offset after the highest one, or 0 for an empty set.
func (s Set) End() int64 {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)-1].To
}

// maxShown bounds the ranges in a message.
const maxShown = 10

// String names the first and the last offset of each range, for a message.
func (s Set) String() string {
	var parts []string
	for _, r := range s[:min(len(s), maxShown)] {
		parts = append(parts, fmt.Sprintf("%d to %d", r.From, r.To-1))
	}
	if len(s) > maxShown {
		parts = append(parts, fmt.Sprintf("and more up to %d", s.End()-1))
	}
	return strings.Join(parts, ", ")
}
