package terminal

import (
	"slices"
	"strings"

	gfm "github.com/yuin/goldmark/extension/ast"

	"github.com/korvet-io/korvet/internal/manual"
)

// table formats a table in columns if they fit, and otherwise as one paragraph for each row.
func (f formatter) table(table *gfm.Table, width int) []string {
	var rows [][]string
	for row := range manual.Children(table) {
		var cells []string
		for cell := range manual.Children(row) {
			cells = append(cells, f.inline(cell))
		}
		rows = append(rows, cells)
	}

	lines := inColumns(rows)
	if slices.ContainsFunc(lines, func(line string) bool { return columns(line) > width }) {
		return inParagraphs(rows[0], rows[1:], width)
	}
	return lines
}

// inColumns aligns rows, and underlines the first. All rows must have the same number of cells.
func inColumns(rows [][]string) []string {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], columns(cell))
		}
	}

	var rule []string
	for _, width := range widths {
		rule = append(rule, strings.Repeat("-", width))
	}

	var lines []string
	for _, row := range slices.Insert(slices.Clone(rows), 1, rule) {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell + strings.Repeat(" ", widths[i]-columns(cell)+2))
		}
		lines = append(lines, strings.TrimRight(line.String(), " "))
	}
	return lines
}

// inParagraphs puts each row's other cells below its first. If there are several, each has its column's heading.
func inParagraphs(headings []string, rows [][]string, width int) []string {
	var lines []string
	for _, row := range rows {
		if len(lines) > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, wrap(row[0], width)...)

		for i, cell := range row[1:] {
			if cell != "" && len(headings) > 2 {
				cell = headings[i+1] + ": " + cell
			}
			lines = append(lines, indent(wrap(cell, width-4), "    ", "    ")...)
		}
	}
	return lines
}
