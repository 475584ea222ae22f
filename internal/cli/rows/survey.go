package rows

import (
	"io"

	"github.com/korvet-io/korvet/internal/schema/codec"
)

// Survey is what all rows of a file say about the types of its columns. An auto table makes a rare value of another type
// null. With a survey, such a cell makes its column text from the first row on, and so no value is lost.
type Survey struct {
	columns []finding
}

// finding is the result for one column.
type finding struct {
	text  *misfit // nil unless the column is text
	guess dateGuess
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

		if c := &t.columns[i]; c.inferred == codec.Text {
			s.columns[i].text = c.firstMisfit
			s.columns[i].guess.add(sampleCell(r, i))
		} else if sampleCell(r, i) != "" {
			s.columns[i].guess.values++
		}
	}
}

// find returns the result for a column. Without a survey, it judges the sample.
func (f CSV) find(sample []row, index int) finding {
	if f.Survey != nil && index < len(f.Survey.columns) {
		return f.Survey.columns[index]
	}

	guess := f.newGuess()
	for _, r := range sample {
		guess.add(sampleCell(r, index))
	}
	return finding{guess: guess}
}

func (f CSV) newGuess() dateGuess {
	if f.DateOrder != 0 {
		return dateGuess{orders: f.DateOrder}
	}
	return dateGuess{orders: anyOrder}
}

// learnForAuto is learn and advise for a column of an auto table.
func (c *column) learnForAuto(sample []row, index int, found finding) {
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
