package streams

import (
	"fmt"
	"strings"
)

// Status tells a member about a condition of its group. Kafka Streams logs it, and stops on some.
type Status struct {
	Code   StatusCode
	Detail string
}

// StatusCode is the kind of a Status.
type StatusCode int8

// The codes, with their values in the protocol.
const (
	StaleTopology StatusCode = iota
	MissingSourceTopics
	IncorrectlyPartitioned
	MissingInternalTopics
	ShutdownApplication
	AssignmentDelayed
	MissingClientTags
)

// Statusf returns a status with a formatted detail.
func Statusf(code StatusCode, format string, args ...any) *Status {
	return &Status{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// listSome joins the first few items, so that a status stays short.
func listSome(items []string) string {
	const shown = 5
	if len(items) <= shown {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], ", "), len(items)-shown)
}
