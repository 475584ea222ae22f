package autotype

// Misordered returns the family of a text field's values that users expect in another order than that of their text. That
// is so for numbers unless they are rare. Times are sent as text, so they must be at least half of the values.
func (c *Counts) Misordered() (family Family, found bool) {
	numbers := c.AsText[Numbers]
	times := c.AsText[LocalTimes] + c.AsText[ZonedTimes]
	hasNumbers := numbers > 0 && !rare(numbers, c.Held)
	hasTimes := times > 0 && 2*times >= c.Held

	switch {
	case numbers > times:
		family = Numbers
	case c.AsText[ZonedTimes] >= c.AsText[LocalTimes]:
		family = ZonedTimes
	default:
		family = LocalTimes
	}
	return family, hasNumbers || hasTimes
}

// IsStray reports whether the cell of a text field keeps the field from having the type of a family.
func IsStray(text []byte, family Family) bool {
	var v scalar
	v.parseString(text)
	spelled, _ := v.unquoted()
	return !v.blank() && v.family != family && spelled.family != family
}
