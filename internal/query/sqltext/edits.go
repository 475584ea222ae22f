package sqltext

import (
	"cmp"
	"slices"
	"strings"
)

// Edit replaces a range of bytes. If the range is empty, it inserts.
type Edit struct {
	Start, End  int
	Replacement string
}

// Edited is a text that remembers its edits, so that an error can be shown in the text that its author wrote.
type Edited struct {
	Text  string
	edits []Edit
}

// Apply returns a source with edits. Insertions at one place keep their order, and precede a replacement that starts there.
// An edit that starts inside another one is left out.
func Apply(source string, edits []Edit) Edited {
	sorted := slices.SortedStableFunc(slices.Values(edits), func(a, b Edit) int {
		return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.End, b.End))
	})

	var text strings.Builder
	var applied []Edit
	copied := 0
	for _, edit := range sorted {
		if edit.Start < copied {
			continue
		}
		text.WriteString(source[copied:edit.Start])
		text.WriteString(edit.Replacement)
		copied = edit.End
		applied = append(applied, edit)
	}

	text.WriteString(source[copied:])
	return Edited{text.String(), applied}
}

// Origin returns where an offset of Text was before the edits. An offset in a replacement gives the start of what was
// replaced.
func (e Edited) Origin(offset int) int {
	// Each step undoes one edit, so that offset is right for the text up to the next one.
	for _, edit := range e.edits {
		if offset < edit.Start+len(edit.Replacement) {
			return min(offset, edit.Start)
		}
		offset += edit.End - edit.Start - len(edit.Replacement)
	}
	return offset
}
