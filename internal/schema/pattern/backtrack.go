package pattern

import (
	"math"
	"strings"
	"unicode/utf8"
)

// maxDepth bounds the stack. Java's own overflows earlier.
const maxDepth = 20_000

// matcher tries the ways in which a pattern can match, one after the other.
type matcher struct {
	text     string
	spend    func(int) bool
	captures []string
	depth    int
	stopped  bool // the budget has run out
}

// then matches the rest of the pattern at a position.
type then func(at int) bool

func accept(int) bool { return true }

func (p *Pattern) backtrack(text string, spend func(int) bool) bool {
	m := matcher{text: text, spend: spend, captures: make([]string, p.groups+1)}
	m.step(p.groups)
	for at := range text {
		if m.match(p.tree, at, accept) || m.stopped {
			return !m.stopped
		}
	}
	return m.match(p.tree, len(text), accept) && !m.stopped
}

func (m *matcher) step(steps int) bool {
	if m.depth > maxDepth {
		steps = math.MaxInt32
	}
	m.stopped = m.stopped || !m.spend(steps)
	return !m.stopped
}

func (m *matcher) match(n *node, at int, next then) bool {
	m.depth++
	matched := m.step(1) && m.matchNode(n, at, next)
	m.depth--
	return matched
}

func (m *matcher) matchNode(n *node, at int, next then) bool {
	switch n.op {
	case opSet:
		end, ok := m.char(n.set, at)
		return ok && next(end)
	case opAnchor:
		return m.isAt(n.text, at) && next(at)
	case opSequence:
		return m.sequence(n.parts, at, next)
	case opRepeat:
		if n.parts[0].op == opSet {
			return m.repeatChar(n, at, next)
		}
		return m.repeat(n, 0, at, next)
	case opCapture:
		return m.capture(n, at, next)
	case opAtomic:
		end := at
		return m.match(n.parts[0], at, func(to int) bool { end = to; return true }) && next(end)
	case opLookahead:
		return m.match(n.parts[0], at, accept) != n.negated && next(at)
	case opLookbehind:
		return m.endsAt(n, at) != n.negated && next(at)
	case opBackreference:
		return m.backreference(n, at, next)
	}
	for _, part := range n.parts {
		if m.match(part, at, next) || m.stopped {
			return !m.stopped
		}
	}
	return false
}

func (m *matcher) char(set charSet, at int) (end int, ok bool) {
	r, size := utf8.DecodeRuneInString(m.text[at:])
	return at + size, size > 0 && set.has(r)
}

func (m *matcher) before(at int) int {
	_, size := utf8.DecodeLastRuneInString(m.text[:at])
	return at - size
}

func (m *matcher) isAt(anchor string, at int) bool {
	switch anchor {
	case textStart:
		return at == 0
	case textEnd:
		return at == len(m.text)
	}
	afterWord := at > 0 && wordChars.has(rune(m.text[at-1]))
	_, beforeWord := m.char(wordChars, at)
	return (afterWord != beforeWord) == (anchor == wordBoundary)
}

func (m *matcher) sequence(parts []*node, at int, next then) bool {
	if len(parts) == 0 {
		return next(at)
	}
	return m.match(parts[0], at, func(at int) bool { return m.sequence(parts[1:], at, next) })
}

func (m *matcher) repeat(n *node, count, at int, next then) bool {
	more := func() bool {
		return count < n.max && m.match(n.parts[0], at, func(end int) bool {
			progresses := end > at || count < n.min
			return progresses && m.repeat(n, count+1, end, next)
		})
	}
	switch {
	case count < n.min:
		return more()
	case n.lazy:
		return next(at) || more()
	case more():
		return true
	}
	return m.step(1) && next(at)
}

// repeatChar is repeat for single characters. It needs no stack, so the text may be long.
func (m *matcher) repeatChar(n *node, at int, next then) bool {
	count := 0
	for m.step(1) {
		if n.lazy && count >= n.min && next(at) {
			return true
		}
		end, ok := m.char(n.parts[0].set, at)
		if !ok || count == n.max {
			break
		}
		at = end
		count++
	}
	for ; !n.lazy && count >= n.min && m.step(1); count-- {
		if next(at) {
			return true
		}
		at = m.before(at)
	}
	return false
}

func (m *matcher) capture(n *node, at int, next then) bool {
	return m.match(n.parts[0], at, func(end int) bool {
		previous := m.captures[n.group]
		m.captures[n.group] = m.text[at:end]
		if next(end) {
			return true
		}
		m.captures[n.group] = previous
		return false
	})
}

func (m *matcher) backreference(n *node, at int, next then) bool {
	captured := m.captures[n.group]
	end := at + len(captured)
	if end > len(m.text) || !m.step(len(captured)/8) {
		return false
	}
	if n.folded {
		return strings.EqualFold(m.text[at:end], captured) && next(end)
	}
	return m.text[at:end] == captured && next(end)
}

// endsAt reports whether the part of a lookbehind matches a text that ends at a position.
func (m *matcher) endsAt(n *node, end int) bool {
	for start, width := end, 0; width <= n.max && !m.stopped; width++ {
		if m.match(n.parts[0], start, func(at int) bool { return at == end }) {
			return true
		}
		if start == 0 {
			break
		}
		start = m.before(start)
	}
	return false
}
