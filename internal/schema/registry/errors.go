package registry

import "fmt"

// Code is an error_code of Confluent's REST API. Its first three digits are the HTTP status.
type Code int

// The codes.
const (
	SubjectNotFound      Code = 40401
	VersionNotFound      Code = 40402
	SchemaNotFound       Code = 40403
	SubjectDeleted       Code = 40404
	SubjectNotDeleted    Code = 40405
	VersionDeleted       Code = 40406
	VersionNotDeleted    Code = 40407
	ConfigNotFound       Code = 40408
	ModeNotFound         Code = 40409
	Incompatible         Code = 40901
	InvalidSchema        Code = 42201
	InvalidVersion       Code = 42202
	InvalidCompatibility Code = 42203
	InvalidMode          Code = 42204
	NotPermitted         Code = 42205
	StillReferenced      Code = 42206
	InvalidSubject       Code = 42208
	InvalidRuleSet       Code = 42210
)

// Error is a request that the registry refuses. Nothing was changed.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error.
func Errorf(code Code, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

// Some clients match the text of these two.
func subjectNotFound(subject string) error {
	return Errorf(SubjectNotFound, "Subject '%s' not found.", subject)
}

func versionNotFound(number int32) error {
	return Errorf(VersionNotFound, "Version %d not found.", number)
}
