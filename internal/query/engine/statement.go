package engine

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// statement is a query as DuckDB gets it. DuckDB's function query() accepts neither EXPLAIN nor parameters. So EXPLAIN
// goes before the call, and each parameter becomes a variable, which DuckDB treats like a constant.
type statement struct {
	text    string // as the caller wrote it
	script  sqltext.Script
	sql     string // what is checked and run
	explain string // "", "EXPLAIN" or "EXPLAIN ANALYZE"
	// variables has an expression for the value of each variable. The first has the name 1.
	variables []string
	edits     []edit // from text to sql, in the order of the text
}

// edit replaces a range of bytes.
type edit struct {
	start, end  int
	replacement string
}

func newStatement(q Query) (*statement, error) {
	s := &statement{text: q.Text, script: sqltext.Read(q.Text)}
	if length, analyzes := s.script.ExplainPrefix(); length > 0 {
		s.edits = append(s.edits, edit{end: length})
		s.explain = "EXPLAIN"
		if analyzes {
			s.explain = "EXPLAIN ANALYZE"
		}
	}

	parameters, err := parseParameters(q.Parameters)
	if err != nil {
		return nil, err
	}
	if err := s.bind(parameters); err != nil {
		return nil, err
	}

	var sql strings.Builder
	copied := 0
	for _, e := range s.edits {
		sql.WriteString(s.text[copied:e.start] + e.replacement)
		copied = e.end
	}
	s.sql = sql.String() + s.text[copied:]
	return s, nil
}

// bind gives each placeholder the variable with its parameter.
func (s *statement) bind(parameters map[string]string) error {
	numbers := map[string]int{} // of the variables, by the parameter's name
	for _, p := range s.script.Placeholders() {
		value, isGiven := parameters[p.Name]
		if !isGiven {
			missing := failure(Invalid, "params has no value for $%.200s", p.Name)
			missing.Position = s.position(p.Start)
			return missing
		}

		if numbers[p.Name] == 0 {
			s.variables = append(s.variables, value)
			numbers[p.Name] = len(s.variables)
		}
		s.edits = append(s.edits, edit{p.Start, p.End, fmt.Sprintf(" getvariable('%d')", numbers[p.Name])})
	}

	for name := range parameters {
		if numbers[name] == 0 {
			return failure(Invalid, "params has a value for $%.200s, which the query does not use: "+
				"write ?, $1 or $name outside of quotes", name)
		}
	}
	return nil
}

// source returns the query as a table function, which accepts nothing but one SELECT.
func (s *statement) source() string { return "query(" + sqltext.Data(s.sql) + ")" }

// setVariables returns the statements that set the variables, and those that make DuckDB forget them.
func (s *statement) setVariables() (set, reset string) {
	var sets, resets strings.Builder
	for i, value := range s.variables {
		fmt.Fprintf(&sets, `SET VARIABLE "%d" = %s; `, i+1, value)
		fmt.Fprintf(&resets, `RESET VARIABLE "%d"; `, i+1)
	}
	return sets.String(), resets.String()
}

// positionOf returns the place of an error in the caller's text, or nil.
func (s *statement) positionOf(thrown *exception) *result.Position {
	offset, ok := thrown.offsetIn(s.sql)
	if !ok {
		return nil
	}

	// Each round undoes one edit, so that offset is right for the text up to the next one.
	for _, e := range s.edits {
		if offset < e.start+len(e.replacement) {
			return s.position(min(offset, e.start))
		}
		offset += e.end - e.start - len(e.replacement)
	}
	return s.position(offset)
}

// position takes an offset in bytes of the caller's text.
func (s *statement) position(offset int) *result.Position {
	before := s.text[:offset]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &result.Position{
		Offset: utf8.RuneCountInString(before), Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(line) + 1,
	}
}
