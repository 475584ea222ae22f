package autotype

import "github.com/korvet-io/korvet/internal/util/jsonscan"

// Text such as "20.00" or "true" spells a value of another family. It counts as that value in a field that has had such
// values without quotes too, whichever came first. A field that has only had text stays text.

// unquoted returns the number or the boolean that a string spells as JSON does. "01234" and " 5" spell none.
func (v *scalar) unquoted() (spelled scalar, ok bool) {
	if v.family != Texts || !spellsValue(v.text) {
		return scalar{}, false
	}
	spelled.parse(v.text)
	return spelled, spelled.family != Texts
}

func spellsValue(text []byte) bool {
	if string(text) == "true" || string(text) == "false" {
		return true
	}
	end, form := jsonscan.Number(text, 0)
	return form.Valid() && end == len(text)
}

// Spellings counts the cells of a text field that spell a number, by its NumberKind, and last those that spell a boolean.
// It includes the values that had no quotes. Tables store these positions.
type Spellings [spelledBoolean + 1]int64

const spelledBoolean = Fraction + 1

// Add includes other counts.
func (s *Spellings) Add(other Spellings) {
	for i, n := range other {
		s[i] += n
	}
}

func (s *Spellings) count(text []byte) {
	v := scalar{text: text}
	switch spelled, ok := v.unquoted(); {
	case !ok:
	case spelled.family == Booleans:
		s[spelledBoolean]++
	default:
		s[spelled.numberKind()]++
	}
}

// IncludeQuoted counts the quoted values of each family as AsText too, if the field has had that family without quotes.
// Files of version 0.8.0 have no Spellings, so a count never falls.
func (c *Counts) IncludeQuoted(s Spellings) {
	if c.AsText[Booleans] > 0 {
		c.AsText[Booleans] = max(c.AsText[Booleans], s[spelledBoolean])
	}
	if c.AsText[Numbers] > 0 {
		c.AsText[Numbers] = max(c.AsText[Numbers], s[AnyNumber]+s[WideInteger]+s[Fraction])
		c.WideIntegers = max(c.WideIntegers, s[WideInteger])
		c.Fractions = max(c.Fractions, s[Fraction])
	}
}

// withQuoted is Counts.IncludeQuoted for a sample.
func (s *Shape) withQuoted() [Families]int64 {
	counts := s.counts
	for family, n := range s.quoted {
		if counts[family] > 0 {
			counts[family] += n
			counts[Texts] -= n
		}
	}
	return counts
}
