package jsoncolumns

import "math/bits"

// need describes values of a field that its column does not hold.
type need struct {
	field    field
	holders  kindSet // the kinds that hold all of them, or take them for null
	fraction bool    // one is written with a fraction or an exponent
	known    bool    // the field has a column, so limits do not apply

	// These are by class, and leave out text that means missing.
	seen  [classes]bool
	first [classes]Position
}

func newNeed(f field, m *member, at Position) need {
	n := need{field: f, holders: m.holders, fraction: m.kind == kindDouble}
	if m.missing() {
		n.holders |= nullIfMissing
		return n
	}

	n.seen[m.class()] = true
	n.first[m.class()] = at
	return n
}

// add includes later values of the same field.
func (n *need) add(later *need) {
	n.holders &= later.holders
	n.fraction = n.fraction || later.fraction
	for c := range classes {
		if !n.seen[c] {
			n.seen[c] = later.seen[c]
			n.first[c] = later.first[c]
		}
	}
}

// narrowest returns the kind of a new column. Text that means missing gives a string if there is nothing else: it may be
// a real value, as NA is in a list of countries.
func (n *need) narrowest() kind {
	switch {
	case n.seen == [classes]bool{}:
		return kindString
	case n.fraction && n.holders.has(kindDouble):
		return kindDouble
	}
	return kind(bits.TrailingZeros8(uint8(n.holders))) // kinds are ordered from narrow to wide
}

// culprit returns the position of a value that keeps a column from having a kind.
func (n *need) culprit(k kind) Position {
	switch {
	case n.seen[others]:
		return n.first[others]
	case n.seen[booleans] && k != kindBool:
		return n.first[booleans]
	}
	return n.first[numbers]
}

// retyping explains a new column that is text although it has numbers or booleans. It returns nil for any other.
func (n *need) retyping() *Retyping {
	var from kind
	switch {
	case n.narrowest() != kindString:
		return nil
	case n.seen[numbers] && n.fraction:
		from = kindDouble
	case n.seen[numbers]:
		from = kindLong
	case n.seen[booleans]:
		from = kindBool
	default:
		return nil
	}
	return &Retyping{Position: n.culprit(from), From: kindOf[from].name}
}
