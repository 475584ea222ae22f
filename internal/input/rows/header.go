package rows

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

const noHeaderAdvice = "if the file has no header, pass --no-header, or name its columns with --columns"

// countTitles returns how many of the first rows are titles above the header. It returns 0 unless the rows show that
// clearly, since a wrong guess would lose a row.
func countTitles(rows []row) int {
	width := usualWidth(rows)
	titles := slices.IndexFunc(rows, func(r row) bool { return !mayBeTitle(r, width) })
	if titles <= 0 || titles == len(rows)-1 {
		return 0
	}

	header := rows[titles]
	body := rows[titles+1:]
	first := rows[0].cells
	firstIsTooNarrow := filledWidth(first) == 1 || len(first) < width
	isData := func(cell string) bool {
		text := strings.TrimSpace(cell)
		return isValue(text) && (!firstIsTooNarrow || !isYear(text))
	}
	if len(header.cells) < width || slices.ContainsFunc(header.cells, isData) {
		return 0
	}

	namesValues := false
	for i := range header.cells {
		name := sampleCell(header, i)
		isName := name != "" && (!isYear(name) || !mostly(body, i, isYear))
		namesValues = namesValues || (isName && mostly(body, i, isValue))
	}
	isSetApart := header.line > rows[titles-1].line+1 || len(first) >= width

	if firstIsTooNarrow && (namesValues || isSetApart) {
		return titles
	}
	if namesValues && width > 2 && filledCells(header.cells) >= width {
		return titles
	}
	return 0
}

// usualWidth returns the number of cells that a quarter of the rows reach. The others may be titles or short rows.
func usualWidth(rows []row) int {
	widths := []int{0}
	for _, r := range rows {
		widths = append(widths, filledWidth(r.cells))
	}
	slices.Sort(widths)
	return widths[len(widths)*3/4]
}

func mayBeTitle(r row, width int) bool {
	isComment := strings.HasPrefix(r.cells[0], "#") && len(r.cells) < width
	return isComment || filledCells(r.cells) <= min(2, width/2)
}

func filledCells(cells []string) (n int) {
	for _, cell := range cells {
		if strings.TrimSpace(cell) != "" {
			n++
		}
	}
	return n
}

func isValue(text string) bool { return looksLikeAmount(text) || looksLikeDate(text) }

func isYear(text string) bool {
	digits, rest := cutDigits(text)
	return rest == "" && len(digits) == 4 && digits >= "1500" && digits < "2200"
}

// isPlainlyData reports whether a file's first row is like those below it. Numbers alone do not show that, because
// columns are also named after years, sizes or their positions.
func isPlainlyData(first row, body []row) bool {
	var numbers []float64
	var hasDate, hasFraction, recurs bool
	for i := range first.cells {
		text := sampleCell(first, i)
		isSame := func(r row) bool { return sampleCell(r, i) == text && !slices.Equal(r.cells, first.cells) }
		switch {
		case text == "" && i == 0: // pandas and R leave the name of their index out.
			return false
		case text == "":
		case mostly(body, i, looksLikeDate):
			if !looksLikeDate(text) {
				return false
			}
			hasDate = true
		case mostly(body, i, looksLikeAmount):
			if !looksLikeAmount(text) {
				return false
			}
			value, _ := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64) // Other spellings count as 0.
			numbers = append(numbers, value)
			hasFraction = hasFraction || strings.ContainsAny(text, ".,")
		default:
			recurs = recurs || slices.ContainsFunc(body, isSame)
		}
	}

	descends := slices.IsSortedFunc(numbers, func(a, b float64) int { return cmp.Compare(b, a) })
	isScale := slices.IsSorted(numbers) || descends
	return hasDate || (hasFraction && !isScale) || (recurs && len(numbers) > 0)
}

// warnOfHeader reports a header that may be a title or a row of data.
func warnOfHeader(header row, sink Sink) {
	isNumber := func(cell string) bool { return looksNumeric(units.Trim(cell)) }
	if i := slices.IndexFunc(header.cells, isNumber); i >= 0 {
		sink.Warn("header", fmt.Sprintf("line %d is taken for the header, although %.40q is a number; %s",
			header.line, header.cells[i], noHeaderAdvice))
	} else if 2*filledCells(header.cells) < filledWidth(header.cells) {
		sink.Warn("header", fmt.Sprintf("line %d is taken for the header, although most of its cells are empty; %s",
			header.line, skipAdvice))
	}
}

// numberedHeader names as many columns as the widest row has.
func numberedHeader(rows []row) (header row) {
	for _, r := range rows {
		for len(header.cells) < min(len(r.cells), maxColumns+1) {
			header.cells = append(header.cells, numberedName(len(header.cells)))
		}
	}
	return header
}

func numberedName(index int) string { return "column_" + strconv.Itoa(index+1) }

// columnNames gives each column a distinct name.
func columnNames(header row, warn func(kind, text string)) (names []string) {
	cells := header.cells
	if filledWidth(cells) == 1 {
		cells = cells[:1] // A spreadsheet pads a title with empty cells, and the rows below it must not fit.
	}
	taken := map[string]bool{}
	for _, cell := range cells {
		taken[units.Trim(cell)] = true
	}

	uses := map[string]int{}
	for i, cell := range cells {
		written := units.Trim(cell)
		base := cmp.Or(written, numberedName(i))
		name := base
		for uses[name] > 0 || (name != written && taken[name]) {
			uses[base] = max(uses[base], 1) + 1
			name = base + "_" + strconv.Itoa(uses[base])
		}
		uses[name] = 1
		names = append(names, name)

		if written != "" && name != written {
			warn("name "+written, fmt.Sprintf("the header repeats %q, so column %d is called %q", written, i+1, name))
		}
	}
	return names
}
