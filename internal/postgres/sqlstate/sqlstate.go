// Package sqlstate has PostgreSQL's errors, and finds those for the engine's.
package sqlstate

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"
)

// Code is a SQLSTATE.
type Code string

// The codes, with the names of PostgreSQL's manual, appendix A.
const (
	Success                   Code = "00000"
	Warning                   Code = "01000"
	ProtocolViolation         Code = "08P01"
	FeatureNotSupported       Code = "0A000"
	CardinalityViolation      Code = "21000"
	DataException             Code = "22000"
	NumericValueOutOfRange    Code = "22003"
	NullValueNotAllowed       Code = "22004"
	InvalidDatetimeFormat     Code = "22007"
	DatetimeFieldOverflow     Code = "22008"
	SubstringError            Code = "22011"
	DivisionByZero            Code = "22012"
	IntervalFieldOverflow     Code = "22015"
	InvalidRegularExpression  Code = "2201B"
	InvalidLogarithm          Code = "2201E"
	InvalidPower              Code = "2201F"
	InvalidWidthBucket        Code = "2201G"
	InvalidLimit              Code = "2201W"
	InvalidOffset             Code = "2201X"
	CharacterNotInRepertoire  Code = "22021"
	InvalidParameterValue     Code = "22023"
	InvalidEscapeSequence     Code = "22025"
	InvalidTextRepresentation Code = "22P02"
	InvalidBinaryFormat       Code = "22P03"
	UntranslatableCharacter   Code = "22P05"
	ActiveTransaction         Code = "25001"
	ReadOnlyTransaction       Code = "25006"
	NoActiveTransaction       Code = "25P01"
	InFailedTransaction       Code = "25P02"
	InvalidStatementName      Code = "26000"
	InvalidAuthorization      Code = "28000"
	InvalidPassword           Code = "28P01"
	DependentObjectsExist     Code = "2BP01"
	InvalidCursorName         Code = "34000"
	InvalidSavepoint          Code = "3B001"
	InvalidCatalogName        Code = "3D000"
	InvalidSchemaName         Code = "3F000"
	SerializationFailure      Code = "40001"
	SyntaxErrorOrAccessRule   Code = "42000"
	InsufficientPrivilege     Code = "42501"
	SyntaxError               Code = "42601"
	DuplicateColumn           Code = "42701"
	AmbiguousColumn           Code = "42702"
	UndefinedColumn           Code = "42703"
	UndefinedObject           Code = "42704"
	DuplicateAlias            Code = "42712"
	AmbiguousFunction         Code = "42725"
	GroupingError             Code = "42803"
	DatatypeMismatch          Code = "42804"
	WrongObjectType           Code = "42809"
	CannotCoerce              Code = "42846"
	UndefinedFunction         Code = "42883"
	UndefinedTable            Code = "42P01"
	UndefinedParameter        Code = "42P02"
	DuplicateCursor           Code = "42P03"
	DuplicateStatement        Code = "42P05"
	DuplicateSchema           Code = "42P06"
	DuplicateTable            Code = "42P07"
	InvalidColumnReference    Code = "42P10"
	InvalidObjectDefinition   Code = "42P17"
	IndeterminateDatatype     Code = "42P18"
	InvalidRecursion          Code = "42P19"
	WindowingError            Code = "42P20"
	InsufficientResources     Code = "53000"
	OutOfMemory               Code = "53200"
	TooManyConnections        Code = "53300"
	ProgramLimitExceeded      Code = "54000"
	StatementTooComplex       Code = "54001"
	NotInPrerequisiteState    Code = "55000"
	CannotChangeSetting       Code = "55P02"
	QueryCanceled             Code = "57014"
	AdminShutdown             Code = "57P01"
	CannotConnectNow          Code = "57P03"
	SystemError               Code = "58000"
	InternalError             Code = "XX000"
)

// Error is what a client gets for a failure, or as a warning.
type Error struct {
	Code          Code
	Message, Hint string
	Position      int    // in characters of the query, from 1; 0 if there is none
	MissingTable  string // the topic's table that was not found, if that is the cause
	Routine       string // the function in PostgreSQL that raises this error, if drivers look for it
	NamesView     bool   // Message says which view the error comes from.
}

// New returns an error with a formatted message.
func New(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Message }

// WithHint returns a copy with advice for the user.
func (e *Error) WithHint(hint string) *Error {
	changed := *e
	changed.Hint = hint
	return &changed
}

// At returns a copy that points at a byte of a query.
func (e *Error) At(query string, offset int) *Error {
	changed := *e
	changed.Position = utf8.RuneCountInString(query[:offset]) + 1
	return &changed
}

// Response returns the message for a severity, such as ERROR.
func (e *Error) Response(severity string) *pgproto3.ErrorResponse {
	return &pgproto3.ErrorResponse{
		Severity: severity, SeverityUnlocalized: severity, Code: string(e.Code), Message: Clean(e.Message), Hint: Clean(e.Hint),
		Position: int32(e.Position), Routine: e.Routine,
	}
}

// Clean makes a text fit for the protocol's strings, which are UTF-8 and end at a NUL. A record's value in a message
// could otherwise forge the fields after it.
func Clean(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
}
