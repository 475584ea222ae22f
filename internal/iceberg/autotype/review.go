package autotype

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// Counts describes the values that a table's records have had for one column or nested field.
type Counts struct {
	Held   int64           // the cells that are neither null nor blank text
	Odd    int64           // the values that are null because they are of another family
	AsText [Families]int64 // those of the held values that have a type of their own, although the field is text
	// Of the numbers among those, no one type holds both of these kinds.
	WideIntegers, Fractions int64
}

// Main returns the family that has the most values AsText.
func (c *Counts) Main() Family { return Family(slices.Index(c.AsText[:], slices.Max(c.AsText[:]))) }

// Typed returns how many values are AsText.
func (c *Counts) Typed() (n int64) {
	for _, count := range c.AsText {
		n += count
	}
	return n
}

// AreMixed reports whether a field's odd values are too many for its type. A few stray values, such as "free" among a
// million prices, stay null and are counted, so that the column remains useful as a number.
func (c *Counts) AreMixed() bool { return c.Odd > 0 && !rare(c.Odd, c.Held+c.Odd) }

// AreAlike reports whether a text field should get the type of its Main family. Its odd values must be at most half as
// common as those that turn a field into text. Without that hysteresis, a field near the threshold would change its type
// back and forth, and each change rewrites the table. A single odd value has no half, so it counts as rare either way.
func (c *Counts) AreAlike() bool {
	family := c.Main()
	odd := c.Held - c.AsText[family]
	if family == Numbers {
		odd += min(c.WideIntegers, c.Fractions)
	}
	return family != Texts && ((odd == 1 && rare(1, c.Held)) || rare(2*odd, c.Held))
}

// numberNeeds chooses between fractions and wide integers, so that the fewer of them are odd. A long would not do for the
// integers, since it becomes a double with the first fraction. A decimal does not.
func (c *Counts) numberNeeds() needs {
	switch {
	case c.Fractions == 0:
		return 0
	case c.WideIntegers > c.Fractions:
		return needsDigits
	}
	return needsDouble
}

// Review returns the column in which each field with many odd values is text. If narrows is set, each text field with
// few values outside one family gets that family's type. It reports whether it has changed anything, which always
// replaces the column.
func (r *Rules) Review(c datafile.Column, counts func(id int) Counts, narrows bool) (datafile.Column, bool) {
	r.change = Unchanged
	v := review{r, counts, narrows}
	c = v.field(c, 0)
	return c, r.change != Unchanged
}

type review struct {
	*Rules
	counts  func(id int) Counts
	narrows bool
}

func (v review) field(c datafile.Column, depth int) datafile.Column {
	n := v.counts(c.ID)
	if n.AreMixed() && !c.HasDeclaredType() {
		v.Leaves += c.Leaves() - 1
		return v.replace(c, text(""))
	}
	if c.Kind == datafile.String {
		return v.text(c, &n, depth)
	}

	c.Fields = slices.Clone(c.Fields)
	for i := range c.Fields {
		c.Fields[i] = v.field(c.Fields[i], depth+1)
	}
	return c
}

func (v review) text(c datafile.Column, n *Counts, depth int) datafile.Column {
	if !v.narrows || !n.AreAlike() || c.DeclaredType != "" {
		return c
	}

	family := n.Main()
	narrow := family.narrowest("")
	if family == Numbers {
		n.numberNeeds().widen(&narrow)
	}
	noRoom := narrow.Kind.Nested() && (depth >= decode.MaxNesting || v.Leaves <= 0)
	if noRoom {
		return c
	}
	v.Leaves -= narrow.Leaves() - 1
	return v.replace(c, narrow)
}
