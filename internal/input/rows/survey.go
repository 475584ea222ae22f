package rows

import (
	"io"
	"slices"

	"github.com/korvet-io/korvet/internal/schema/codec"
)

// Survey is what all rows of a file say about the types of its columns. A typed table makes a rare value of another type
// null. With a survey, such a cell makes its column text from the first row on, and so no value is lost.
type Survey struct {
	columns []finding
}

// finding is the result for one column.
type finding struct {
	text  *misfit // nil unless the column is text
	guess dateGuess

	hasBooleanWords, hasOtherCells bool
}

// booleanWords are the other spellings of booleans that DuckDB reads, such as PostgreSQL's. It also takes F and NO, but
// those are more often codes.
var booleanWords = []string{"t", "f", "yes", "no", "Yes", "No"}

// add takes a cell as sampleCell returns it. isText is false if it is known to be a number or a boolean.
func (f *finding) add(text string, isText bool) {
	switch {
	case text == "":
	case !isText:
		f.guess.values++
		f.hasOtherCells = true
	case !f.hasOtherCells && slices.Contains(booleanWords, text):
		f.guess.values++
		f.hasBooleanWords = true
	default:
		f.guess.add(text)
		f.hasOtherCells = true
	}
}

// misfit is a cell that does not have the type of those above it.
type misfit struct {
	line  int
	text  string
	cause error
}

// TakeSurvey reads a file without sending it. It ends at the first bad row, which Read will report.
func (f CSV) TakeSurvey(in io.Reader, checkSize func(bytes int) error) *Survey {
	survey := &Survey{}
	f.Survey = nil
	f.surveying = survey

	_ = f.Read(in, Sink{Row: func(int, []byte) error { return nil }, CheckSize: checkSize, Warn: func(_, _ string) {}})
	return survey
}

// add takes a row that the table has converted.
func (s *Survey) add(t *table, r row) {
	for i := range t.columns {
		if i == len(s.columns) {
			s.columns = append(s.columns, finding{guess: t.options.newGuess()})
		}

		c := &t.columns[i]
		s.columns[i].text = c.firstMisfit
		s.columns[i].add(sampleCell(r, i), c.inferred == codec.Text)
	}
}

// find returns the result for a column. Without a survey, it judges the sample.
func (f CSV) find(sample []row, index int) finding {
	if f.Survey != nil && index < len(f.Survey.columns) {
		return f.Survey.columns[index]
	}

	found := finding{guess: f.newGuess()}
	for _, r := range sample {
		found.add(sampleCell(r, index), true)
	}
	return found
}

func (f CSV) newGuess() dateGuess {
	if f.DateOrder != 0 {
		return dateGuess{orders: f.DateOrder}
	}
	return dateGuess{orders: anyOrder}
}

// learnForAuto is learn and advise for a column of a typed table.
func (c *column) learnForAuto(sample []row, index int, found finding) {
	if found.hasBooleanWords && !found.hasOtherCells {
		c.stated = codec.Boolean | codec.Null
		return
	}

	hasDates := c.useGuess(found.guess)
	if c.dates != nil {
		return
	}

	c.learn(sample, index)
	if m := found.text; m != nil && c.inferred != codec.Text {
		c.becomeText(m.line, m.text, m.cause)
	}
	if !hasDates {
		c.advise(sample, index)
	}
}
