package sqlstate

import "regexp"

// RaisedMark begins a text that a compiled query fails to cast in order to raise an error. A code, a space and a message
// follow it.
const RaisedMark = "SQLSTATE "

var raised = regexp.MustCompile(`(?s)^Conversion Error: Could not convert string ['"]` + RaisedMark + `(\w{5}) (.*)['"] to BOOL`)

// fromRaised returns the error that a compiled query has raised, or nil for another of DuckDB's messages.
func fromRaised(message string) *Error {
	match := raised.FindStringSubmatch(message)
	if match == nil {
		return nil
	}
	return &Error{Code: Code(match[1]), Message: match[2]}
}
