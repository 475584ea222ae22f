package decode

import (
	"bytes"
	"slices"
)

// missingSpellings are those that spreadsheets, statistics packages, databases and languages write for no value.
var missingSpellings = []string{
	"", "-", "--", ".", "?", "na", "n/a", "n.a.", "#n/a", "<na>", "nan", "null", "(null)", "nil", "none", `\n`,
	"undefined", "missing",
}

// MeansMissing reports whether text stands for null in a column of numbers or booleans. It ignores case and surrounding
// spaces.
func MeansMissing(text []byte) bool {
	text = bytes.TrimSpace(text)
	return slices.ContainsFunc(missingSpellings, func(spelling string) bool {
		return len(text) == len(spelling) && bytes.EqualFold(text, []byte(spelling))
	})
}
