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
	Text   string
	rounds [][]Edit
}

// Apply returns the text with edits, which refer to its present form. Insertions at one place keep their order, and
// precede a replacement that starts there. An edit that starts inside another one is left out.
func (e Edited) Apply(edits []Edit) Edited {
	if len(edits) == 0 {
		return e
	}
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
		text.WriteString(e.Text[copied:edit.Start])
		text.WriteString(edit.Replacement)
		copied = edit.End
		applied = append(applied, edit)
	}

	text.WriteString(e.Text[copied:])
	return Edited{text.String(), append(slices.Clip(e.rounds), applied)}
}

// Origin returns where an offset of Text was before all edits. An offset in a replacement gives the start of what was
// replaced.
func (e Edited) Origin(offset int) int {
	for _, edits := range slices.Backward(e.rounds) {
		offset = undo(edits, offset)
	}
	return offset
}

func undo(edits []Edit, offset int) int {
	// Each step undoes one edit, so that offset is right for the text up to the next one.
	for _, edit := range edits {
		if offset < edit.Start+len(edit.Replacement) {
			return min(offset, edit.Start)
		}
		offset += edit.End - edit.Start - len(edit.Replacement)
	}
	return offset
}
