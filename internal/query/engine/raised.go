package engine

import "regexp"

// RaisedMark begins a text that a translation fails to cast in order to raise an error. A SQLSTATE, a space and a message
// follow it.
const RaisedMark = "SQLSTATE "

var raisedError = regexp.MustCompile(`(?s)^Conversion Error: Could not convert string ['"]` + RaisedMark + `(\w{5}) (.*)['"] to BOOL`)

// raised returns the error that a translation has raised, or nil for another of DuckDB's exceptions. A query in DuckDB's own
// dialect gets it from a view.
func (e *exception) raised() *Error {
	match := raisedError.FindStringSubmatch(e.Error())
	if match == nil {
		return nil
	}
	return &Error{Kind: Invalid, Message: match[2], Exception: e.Type, SQLState: match[1]}
}
