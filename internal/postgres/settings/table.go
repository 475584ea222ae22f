package settings

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

type setting struct {
	name, value string
	isReported  bool // clients get its value at the start, and whenever it changes
	// check returns the form of a value that SHOW prints. It is nil if the setting cannot be changed. With a noEffect, the
	// value is still valid.
	check func(value string) (string, error)
}

// noEffect is the reason why a value is accepted with a warning.
type noEffect string

func (n noEffect) Error() string { return string(n) }

// readOnly lasts for one transaction, and otherwise has the value of defaultReadOnly.
const (
	readOnly        = "transaction_read_only"
	defaultReadOnly = "default_transaction_read_only"
)

// table has the settings that drivers and tools use. A value whose effect korvet lacks is refused.
var table = []setting{
	{"application_name", "", true, anything},
	{"bytea_output", "hex", false, only("hex")},
	{"client_encoding", "UTF8", true, clientEncoding},
	{"client_min_messages", "notice", false, anything},
	{"DateStyle", "ISO, MDY", true, only("ISO, MDY", "iso", "iso,mdy", "iso, ymd", "iso, dmy")},
	{"default_table_access_method", "iceberg", false, nil},
	{"default_transaction_isolation", "read committed", false, isolation},
	{defaultReadOnly, "off", true, boolean},
	{"extra_float_digits", "1", false, floatDigits},
	{"idle_in_transaction_session_timeout", "0", false, duration}, // An idle transaction holds nothing.
	{"in_hot_standby", "off", true, nil},
	{"integer_datetimes", "on", true, nil},
	{"IntervalStyle", "postgres", true, intervalStyle},
	{"is_superuser", "off", true, nil},
	{"jit", "off", false, anything},
	{"lc_collate", "C", false, nil},
	{"lc_ctype", "C.UTF-8", false, nil},
	{"lock_timeout", "0", false, duration}, // There are no locks.
	{"max_identifier_length", "255", false, nil},
	{"max_index_keys", "32", false, nil},
	{"search_path", `"$user", public`, false, searchPath},
	{"server_encoding", "UTF8", true, nil},
	{"server_version", "15.0", true, nil},
	{"server_version_num", "150000", false, nil},
	{"session_authorization", "", true, nil},
	{"standard_conforming_strings", "on", true, only("on", "true", "1")},
	{"statement_timeout", "0", false, duration},
	{"TimeZone", "UTC", true, timeZone},
	{"transaction_isolation", "read committed", false, isolation},
	{readOnly, "off", false, boolean},
}

func (s *setting) read(text, current string) (value string, warning, _ *sqlstate.Error) {
	switch {
	case s.check == nil && text == current:
		return text, nil, nil
	case s.check == nil:
		return "", nil, sqlstate.New(sqlstate.CannotChangeSetting, "parameter %q cannot be changed", s.name)
	case len(text) > maxValueBytes:
		return "", nil, sqlstate.New(sqlstate.InvalidParameterValue, "the value of %q is longer than %d bytes", s.name, maxValueBytes)
	}

	value, err := s.check(text)
	if reason, ok := errors.AsType[noEffect](err); ok {
		return value, sqlstate.New(sqlstate.Warning, "%s", reason), nil
	}
	if err != nil {
		return "", nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter %q: %s", s.name, quote(text)).
			WithHint("It " + err.Error() + ".")
	}
	return value, nil, nil
}

func anything(value string) (string, error) { return value, nil }

func boolean(value string) (string, error) {
	switch strings.ToLower(value) {
	case "on", "true", "t", "yes", "y", "1":
		return "on", nil
	case "off", "false", "f", "no", "n", "0":
		return "off", nil
	}
	return "", errors.New("must be on or off")
}

// only accepts one value, and others that have the same effect here.
func only(value string, others ...string) func(string) (string, error) {
	return func(given string) (string, error) {
		if !strings.EqualFold(given, value) && !slices.Contains(others, strings.ToLower(given)) {
			return "", fmt.Errorf("can only be %s in korvet", value)
		}
		return value, nil
	}
}

func clientEncoding(name string) (string, error) {
	encoding := charset.Find(name)
	if encoding == nil {
		return "", errors.New("must be UTF8, or an encoding with one byte for each character, such as WIN1252 or LATIN1")
	}
	return encoding.Name, nil
}

func intervalStyle(style string) (string, error) {
	styles := []string{"postgres", "postgres_verbose", "sql_standard", "iso_8601"}
	style = strings.ToLower(style)
	if !slices.Contains(styles, style) {
		return "", errors.New("must be one of " + strings.Join(styles, ", "))
	}
	return style, nil
}

func isolation(level string) (string, error) {
	const actual = "read committed"
	switch strings.ToLower(level) {
	case actual, "read uncommitted":
		return actual, nil
	case "repeatable read", "serializable":
		return actual, noEffect("the isolation level stays read committed: each query sees the records up to its own start")
	}
	return "", errors.New("must be an isolation level")
}

func floatDigits(value string) (string, error) {
	digits, err := strconv.Atoi(value)
	switch {
	case err != nil:
		return "", errors.New("must be a number")
	case digits < 1:
		return "1", noEffect("extra_float_digits stays 1: numbers are always printed exactly")
	}
	return value, nil
}

func duration(value string) (string, error) {
	d, err := parseDuration(value)
	switch {
	case d == 0:
		return "0", err
	case d%time.Minute == 0:
		return fmt.Sprintf("%dmin", d/time.Minute), nil
	case d%time.Second == 0:
		return fmt.Sprintf("%ds", d/time.Second), nil
	}
	return fmt.Sprintf("%dms", max(d.Milliseconds(), 1)), nil
}

var (
	durationText  = regexp.MustCompile(`^\s*(\d{1,10}(?:\.\d+)?)\s*(us|ms|s|min|h|d|)\s*$`)
	durationUnits = map[string]time.Duration{
		"us": time.Microsecond, "": time.Millisecond, "ms": time.Millisecond, "s": time.Second, "min": time.Minute,
		"h": time.Hour, "d": 24 * time.Hour,
	}
)

func parseDuration(value string) (time.Duration, error) {
	const longest = 1 << 31 * time.Millisecond // as in PostgreSQL
	match := durationText.FindStringSubmatch(value)
	if match == nil {
		return 0, errors.New("must be milliseconds, or a number with the unit ms, s, min, h or d")
	}
	number, _ := strconv.ParseFloat(match[1], 64)
	return time.Duration(min(number*float64(durationUnits[match[2]]), float64(longest))), nil
}

func searchPath(value string) (string, error) {
	for name := range strings.SplitSeq(value, ",") {
		if !slices.Contains([]string{LiveSchema, CopiedSchema, "$user", "pg_catalog", ""}, unquoted(name)) {
			return value, noEffect(fmt.Sprintf("the schema %s does not exist: live tables are in %s, and copied ones in %s",
				quote(unquoted(name)), LiveSchema, CopiedSchema))
		}
	}
	return value, nil
}

// schemasIn returns the schemas of a search path that have tables, and then the default one. Only the first matters,
// since both have the same names.
func schemasIn(path string) (schemas []string) {
	for name := range strings.SplitSeq(path, ",") {
		if name := unquoted(name); name == LiveSchema || name == CopiedSchema {
			schemas = append(schemas, name)
		}
	}
	return append(schemas, LiveSchema)
}

func unquoted(name string) string { return strings.ToLower(strings.Trim(name, `" `)) }

// The schemas that have the topics' tables.
const (
	LiveSchema   = "public"
	CopiedSchema = "copied"
)
