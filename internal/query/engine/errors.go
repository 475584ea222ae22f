package engine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/query/result"
)

// Kind tells the caller of a failed query what to do.
type Kind string

// The kinds of errors.
const (
	Invalid     Kind = "invalid"     // correct the query
	Denied      Kind = "denied"      // get the right to read a topic
	Timeout     Kind = "timeout"     // ask for less, or raise the limit
	OutOfMemory Kind = "memory"      // ask for less, or raise the limit
	Busy        Kind = "busy"        // try again
	Unavailable Kind = "unavailable" // try again: a table cannot be read now
	Canceled    Kind = "canceled"
	Failed      Kind = "failed" // DuckDB did not start, or has crashed
)

// Error is the failure of a query.
type Error struct {
	Kind         Kind
	Message      string
	Position     *result.Position // may be nil
	MissingTable string           // the name that the catalog has no table for, if that is the cause
}

func (e *Error) Error() string { return e.Message }

func failure(kind Kind, format string, args ...any) *Error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...)}
}

func errOutOfMemory(limit int64) *Error {
	return failure(OutOfMemory, "the query needs more memory than the %s that running queries share (korvet.sql.memory-bytes): "+
		"add a LIMIT, read fewer columns, or sort, join and group fewer rows", humanize.IBytes(uint64(max(limit, 0))))
}

// exception is an error as DuckDB prints it.
type exception struct {
	Type    string `json:"exception_type"`
	Message string `json:"exception_message"`
	// Position counts bytes, except in the parser's errors. It may be empty.
	Position string `json:"position"`
	// EntryType and EntryName say what the catalog lacks.
	EntryType string `json:"type"`
	EntryName string `json:"name"`
}

// readFrom reports whether a line ends with an exception, which may have interrupted a row.
func (e *exception) readFrom(line []byte) bool {
	start := bytes.LastIndex(line, []byte(`{"exception_type":`))
	return start >= 0 && json.Unmarshal(line[start:], e) == nil
}

// missingTable returns the name that the catalog has no table for, or "". DuckDB takes one such as events.json for a file.
func (e *exception) missingTable() (name string) {
	if e.EntryType == "Table" {
		return e.EntryName
	}
	_, _ = fmt.Sscanf(e.Message, "Cannot access file %q", &name)
	return name
}

// Error shortens the message, which can quote a value of any size.
func (e *exception) Error() string { return fmt.Sprintf("%s Error: %.2000s", e.Type, e.Message) }

// positionIn returns the place of the error in its query, or nil.
func (e *exception) positionIn(query string) *result.Position {
	offset, err := strconv.Atoi(e.Position)
	if err != nil || offset < 0 || offset > len(query) {
		return nil
	}

	before := query[:offset]
	if e.Type == parserError {
		runes := []rune(query)
		before = string(runes[:min(offset, len(runes))])
	}
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &result.Position{
		Offset: utf8.RuneCountInString(before), Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(line) + 1,
	}
}
