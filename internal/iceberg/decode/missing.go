package decode

import (
	"bytes"
	"slices"
	"strings"
)

// missingSpellings are those that spreadsheets, statistics packages, databases and languages write for no value.
var missingSpellings = []string{
	"", "-", "--", ".", "?", "na", "n/a", "n.a.", "#n/a", "<na>", "nan", "null", "(null)", "nil", "none", `\n`,
	"undefined", "missing",
}

// MissingSpellings returns the text for which MeansMissing is true, in lower case.
func MissingSpellings() []string { return slices.Clone(missingSpellings) }

// beginsMissing has the first bytes of the spellings, in both cases.
var beginsMissing = func() (first [256]bool) {
	for _, spelling := range missingSpellings[1:] {
		first[spelling[0]] = true
		first[strings.ToUpper(spelling)[0]] = true
	}
	return first
}()

// MeansMissing reports whether text stands for null in a column of numbers or booleans. It ignores case and surrounding
// spaces.
func MeansMissing(text []byte) bool {
	text = bytes.TrimSpace(text)
	if len(text) > 0 && !beginsMissing[text[0]] {
		return false
	}
	return slices.ContainsFunc(missingSpellings, func(spelling string) bool {
		return len(text) == len(spelling) && bytes.EqualFold(text, []byte(spelling))
	})
}
