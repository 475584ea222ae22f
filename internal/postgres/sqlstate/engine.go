package sqlstate

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// From returns any error as an *Error.
func From(err error) *Error {
	failed, isEngines := errors.AsType[*engine.Error](err)
	known, isKnown := errors.AsType[*Error](err)
	switch {
	case isEngines && (!isKnown || failed.Kind == engine.Invalid):
		return namingViews(*failed)
	case isKnown:
		return known
	}
	return New(SystemError, "%s", redact.Text(err.Error()))
}

// viewLine matches the lines by which the engine's errors say which views they come from.
var viewLine = regexp.MustCompile(`\n\(in the view [\w ]+\)`)

// namingViews moves those lines to the message's end, since dashboards show no hint.
func namingViews(failed engine.Error) *Error {
	lines := viewLine.FindAllString(failed.Message, -1)
	failed.Message = viewLine.ReplaceAllString(failed.Message, "")

	e := fromEngine(&failed)
	e.Message += strings.ReplaceAll(strings.Join(lines, ""), "\n", " ")
	return e
}

func fromEngine(failed *engine.Error) *Error {
	if compiled, ok := errors.AsType[*Error](failed.Cause); ok { // The compiler has refused a view.
		message, hint, _ := strings.Cut(failed.Message, "\n")
		return &Error{Code: compiled.Code, Message: message, Hint: hint, MissingTable: compiled.MissingTable}
	}
	if failed.SQLState != "" {
		return &Error{Code: Code(failed.SQLState), Message: failed.Message}
	}

	if failed.MissingTable != "" {
		return &Error{Code: UndefinedTable, Message: fmt.Sprintf("relation %q does not exist", failed.MissingTable), MissingTable: failed.MissingTable}
	}

	e := &Error{Message: failed.Message}
	if failed.Exception == engine.WrongAnswer { // Dashboards show no hint, so the message keeps its cures.
		e.Code = DataException
		return e
	}

	switch failed.Kind {
	case engine.Invalid:
		e.Code = codeOfMistake(failed)
		message := strings.TrimPrefix(failed.Message, failed.Exception+" Error: ")
		e.Message, e.Hint, _ = strings.Cut(message, "\n")
		e.Hint = strings.TrimSpace(candidates.ReplaceAllString(e.Hint, ""))
	case engine.Denied:
		e.Code = InsufficientPrivilege
	case engine.Timeout, engine.Canceled, engine.Stopped:
		e.Code = QueryCanceled
	case engine.OutOfMemory:
		e.Code = OutOfMemory
	case engine.Busy:
		e.Code = InsufficientResources
	default: // Pools would close the connection after a code of the classes 08 or 57P.
		e.Code = SystemError
		e.Message = redact.Text(e.Message)
	}
	return e
}

// candidates matches the list of a function's forms, which can have dozens of lines with DuckDB's own types.
var candidates = regexp.MustCompile(`(?m)^\t.*\n?`)

// mistakes has the codes for DuckDB's errors, which have only a few types. The first pattern that matches decides.
var mistakes = []struct {
	pattern *regexp.Regexp
	code    Code
}{
	{regexp.MustCompile(`^(Parser|Not implemented|Catalog|Binder) Error`), FeatureNotSupported}, // PostgreSQL would accept the query.
	{regexp.MustCompile(`^Conversion Error: ((date|time\w*) field value|Date) out of range`), DatetimeFieldOverflow},
	{regexp.MustCompile(`^Conversion Error: (invalid (date|time)|.* to INTERVAL)`), InvalidDatetimeFormat},
	{regexp.MustCompile(`^(Out of Range Error|Conversion Error: .*(out of range| to (INT128|DECIMAL)))`), NumericValueOutOfRange},
	{regexp.MustCompile(`^(Conversion Error|Invalid Input Error: Malformed JSON)`), InvalidTextRepresentation},
	{regexp.MustCompile(`^Invalid Input Error: More than one row`), CardinalityViolation},
	{regexp.MustCompile(`^Invalid Input Error: (missing [\])]|invalid escape|no argument for repetition)`), InvalidRegularExpression},
}

func codeOfMistake(failed *engine.Error) Code {
	if failed.Exception == "" { // The engine itself has refused the query.
		return FeatureNotSupported
	}

	for _, mistake := range mistakes {
		if mistake.pattern.MatchString(failed.Message) {
			return mistake.code
		}
	}
	return DataException
}
