package pattern

import (
	"fmt"
	"math"
	"strings"
)

type operator uint8

const (
	opSet operator = iota // one character
	opSequence
	opChoice
	opRepeat
	opCapture
	opAtomic
	opLookahead
	opLookbehind
	opBackreference
	opAnchor
)

// The anchors, as Go's engine spells them.
const (
	textStart       = `\A`
	textEnd         = `\z`
	wordBoundary    = `\b`
	notWordBoundary = `\B`
)

// unbounded is the max of a repeat without a limit, and bounds all sizes and widths.
const unbounded = math.MaxInt32

// node is a part of a pattern.
type node struct {
	op       operator
	parts    []*node
	set      charSet
	min, max int    // of a repeat; for a lookbehind, max is the most characters that it can match
	lazy     bool   // of a repeat
	negated  bool   // of a lookahead or lookbehind
	folded   bool   // of a backreference that ignores case
	group    int    // of a capture or backreference
	text     string // an anchor, or the name in a backreference
}

func setNode(set charSet) *node { return &node{op: opSet, set: set} }

func anchorNode(text string) *node { return &node{op: opAnchor, text: text} }

func wrap(op operator, parts ...*node) *node { return &node{op: op, parts: parts} }

// size estimates the instructions that Go's engine needs, which copies a part for each repetition.
func (n *node) size() int {
	size := 1
	for _, part := range n.parts {
		size = min(size+part.size(), unbounded)
	}
	switch {
	case n.op != opRepeat:
		return size
	case n.max == unbounded:
		return min(size*max(n.min, 1), unbounded)
	}
	return min(size*max(n.max, 1), unbounded)
}

// width returns at least the number of characters that a node can match.
func (n *node) width() int {
	switch n.op {
	case opSet:
		return 1
	case opBackreference:
		return unbounded
	case opLookahead, opLookbehind:
		return 0
	case opRepeat:
		return min(n.parts[0].width()*n.max, unbounded)
	}
	width := 0
	for _, part := range n.parts {
		width = min(width+part.width(), unbounded)
	}
	return width
}

// writeLinear writes a node in Go's syntax, and reports whether that can express it.
func (n *node) writeLinear(out *strings.Builder) bool {
	switch n.op {
	case opAtomic, opLookahead, opLookbehind, opBackreference:
		return false
	case opAnchor:
		out.WriteString(n.text)
		return true
	case opSet:
		n.set.write(out)
		return true
	}
	out.WriteString("(?:")
	for i, part := range n.parts {
		if i > 0 && n.op == opChoice {
			out.WriteByte('|')
		}
		if !part.writeLinear(out) {
			return false
		}
	}
	out.WriteByte(')')
	if n.op == opRepeat && n.max == unbounded {
		fmt.Fprintf(out, "{%d,}", n.min)
	} else if n.op == opRepeat {
		fmt.Fprintf(out, "{%d,%d}", n.min, n.max)
	}
	return true
}
