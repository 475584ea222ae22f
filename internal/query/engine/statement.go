package engine

import (
	"encoding/json"
	"strconv"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// statement is a query as DuckDB gets it. DuckDB's function query() accepts neither EXPLAIN nor parameters. So EXPLAIN
// goes before the call, and each parameter becomes a variable, which DuckDB treats like a constant.
type statement struct {
	text    string // as the caller wrote it; "" for a translation
	script  sqltext.Script
	sql     string // what is checked and run
	explain string // "", "EXPLAIN" or "EXPLAIN ANALYZE"
	// variables has an expression for the value of each variable, by its name.
	variables map[string]string
	edited    sqltext.Edited // from text to sql
}

func newStatement(q Query, settings *Settings) (*statement, error) {
	s := &statement{variables: map[string]string{}}
	source := q.Text
	var edits []sqltext.Edit
	if q.Translation != nil {
		source = q.Translation.SQL
		s.script = sqltext.Read(source)
		for name, text := range q.Translation.Variables {
			s.variables[name] = sqltext.Data(text)
		}
	} else {
		s.text = source
		s.script = sqltext.Read(source)
		var err error
		edits, err = s.bind(q.Parameters)
		if err != nil {
			return nil, err
		}
	}

	length, analyzes := s.script.ExplainPrefix()
	if length > 0 {
		edits = append(edits, sqltext.Edit{End: length})
		s.explain = "EXPLAIN"
		if analyzes {
			s.explain = "EXPLAIN ANALYZE"
		}
	}

	s.edited = sqltext.Apply(source, append(edits, q.Views.edits(source, length, settings)...))
	s.sql = s.edited.Text
	if len(q.Views.Definitions) > 0 {
		s.script = sqltext.Read(s.sql)
	}
	return s, nil
}

// bind gives each parameter a variable, and returns the edits that put the variables into the placeholders' places.
func (s *statement) bind(given json.RawMessage) (edits []sqltext.Edit, _ error) {
	parameters, err := parseParameters(given)
	if err != nil {
		return nil, err
	}

	variables := map[string]string{} // by the parameter's name
	for _, p := range s.script.Placeholders() {
		value, isGiven := parameters[p.Name]
		if !isGiven {
			missing := failure(Invalid, "params has no value for $%.200s", p.Name)
			missing.Position = result.PositionIn(s.text, p.Start)
			return nil, missing
		}

		if variables[p.Name] == "" {
			variables[p.Name] = strconv.Itoa(len(variables) + 1)
			s.variables[variables[p.Name]] = value
		}
		edits = append(edits, sqltext.Edit{Start: p.Start, End: p.End, Replacement: Variable(variables[p.Name])})
	}

	for name := range parameters {
		if variables[name] == "" {
			return nil, failure(Invalid, "params has a value for $%.200s, which the query does not use: "+
				"write ?, $1 or $name outside of quotes", name)
		}
	}
	return edits, nil
}

// source returns the query as a table function, which accepts nothing but one SELECT.
func (s *statement) source() string { return "query(" + sqltext.Data(s.sql) + ")" }

// positionOf returns the place of an error in the caller's text, or nil.
func (s *statement) positionOf(thrown *exception) *result.Position {
	offset, ok := thrown.offsetIn(s.sql)
	if !ok || s.text == "" {
		return nil
	}
	return result.PositionIn(s.text, s.edited.Origin(offset))
}
