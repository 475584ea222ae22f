package console

import "slices"

const (
	// maxEdits bounds the time and memory of a diff. Texts that differ more are shown as removed and added whole.
	maxEdits    = 1000
	diffContext = 6 // unchanged lines shown around a change
)

// The kinds of lines.
const (
	lineSame    = "same"
	lineAdded   = "added"
	lineRemoved = "removed"
	lineSkipped = "skipped"
)

type diffLine struct {
	Kind string `json:"kind" doc:"same, added, removed, or skipped for a run of unchanged lines."`
	Old  int    `json:"old,omitempty" doc:"The line's number in the compared version."`
	New  int    `json:"new,omitempty" doc:"The line's number in the selected version."`
	Text string `json:"text"`
}

// diffLines returns all lines of both texts, with removals before additions.
func diffLines(before, after []string) []diffLine {
	var lines []diffLine
	x, y := 0, 0
	for _, match := range append(commonLines(before, after), [2]int{len(before), len(after)}) {
		for ; x < match[0]; x++ {
			lines = append(lines, diffLine{lineRemoved, x + 1, 0, before[x]})
		}
		for ; y < match[1]; y++ {
			lines = append(lines, diffLine{lineAdded, 0, y + 1, after[y]})
		}
		if x < len(before) {
			lines = append(lines, diffLine{lineSame, x + 1, y + 1, after[y]})
			x, y = x+1, y+1
		}
	}
	return lines
}

// commonLines returns the indexes of a longest common subsequence, by Myers's algorithm, or nil beyond maxEdits.
func commonLines(a, b []string) [][2]int {
	// reached[d][i] is how far into a the texts match with d edits, of which i are removals.
	var reached [][]int
	start := func(d, i int) (x, previous int) {
		if d == 0 {
			return 0, 0
		}
		additionReachesFurther := i > 0 && i < d && reached[d-1][i-1] < reached[d-1][i]
		if i == 0 || additionReachesFurther {
			return reached[d-1][i], i
		}
		return reached[d-1][i-1] + 1, i - 1
	}
	for d := 0; d <= maxEdits; d++ {
		reached = append(reached, make([]int, d+1))
		for i := range d + 1 {
			x, _ := start(d, i)
			y := x + d - 2*i
			for x < len(a) && y < len(b) && a[x] == b[y] {
				x, y = x+1, y+1
			}
			reached[d][i] = x
			if x < len(a) || y < len(b) {
				continue
			}
			var matches [][2]int
			for ; d >= 0; d-- {
				first, previous := start(d, i)
				for x := reached[d][i] - 1; x >= first; x-- {
					matches = append(matches, [2]int{x, x + d - 2*i})
				}
				i = previous
			}
			slices.Reverse(matches)
			return matches
		}
	}
	return nil
}

// skipUnchanged replaces each run of lines that are far from any change with one line.
func skipUnchanged(lines []diffLine) []diffLine {
	kept := []diffLine{}
	for i, line := range lines {
		near := lines[max(0, i-diffContext):min(len(lines), i+diffContext+1)]
		if slices.ContainsFunc(near, func(l diffLine) bool { return l.Kind != lineSame }) {
			kept = append(kept, line)
		} else if len(kept) == 0 || kept[len(kept)-1].Kind != lineSkipped {
			kept = append(kept, diffLine{Kind: lineSkipped})
		}
	}
	return kept
}
