package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/redact"
)

// setting is one row of the settings table.
type setting struct {
	name     string
	def      string            // default, as text
	field    func(*Config) any // returns a *string, *bool, *int, *int32, *int64, *Bytes or *time.Duration
	check    func(any) string  // describes why a parsed value is invalid, or returns ""
	doc      string
	secret   bool
	public   bool                  // shown as it is, even if it resembles user:password@host
	file     func(*Config) *string // records the file that held the value, if it is reloaded later
	inherits string                // the setting whose value is the default
	kafka    string                // Kafka's name, under which DescribeConfigs shows it, or ""
	dynamic  bool                  // can be changed at run time, under Kafka's name
	pool     bool                  // see KafkaSetting.Pool

	canonical func(string) string // optional; rewrites a value into the form that is used and shown
}

func (s *setting) envName() string { return envName(s.name) }

// text returns a value with its secrets masked.
func (s *setting) text(value string) string {
	if s.secret && value != "" {
		return mask
	}
	if s.public {
		return value
	}
	return redact.URI(value)
}

// kind names the type for users.
func (s *setting) kind() string {
	switch s.field(&Config{}).(type) {
	case *string:
		return "text"
	case *bool:
		return "true or false"
	case *Bytes:
		return "size"
	case *time.Duration:
		return "duration"
	default:
		return "number"
	}
}

func between(low, high int64) func(any) string {
	return func(v any) string {
		n, show := number(v)
		switch {
		case n >= low && n <= high:
			return ""
		case high == math.MaxInt64 || high == math.MaxInt32:
			return "must be at least " + show(low)
		default:
			return fmt.Sprintf("must be %s to %s", show(low), show(high))
		}
	}
}

// atLeast checks a lower bound. Durations are in milliseconds.
func atLeast(low int64) func(any) string { return between(low, math.MaxInt64) }

func port(v any) string { return between(0, 65535)(v) }

func oneOf(words ...string) func(any) string {
	return func(v any) string {
		if slices.Contains(words, v.(string)) {
			return ""
		}
		return "must be one of " + strings.Join(words, ", ")
	}
}

func namespace(v any) string {
	text := v.(string)
	if text == "" || strings.ContainsAny(text, ":{}") || strings.ContainsFunc(text, unicode.IsSpace) {
		return "must not be blank or contain whitespace, colons or braces"
	}
	return ""
}

func listenHost(v any) string {
	if strings.ContainsFunc(v.(string), unicode.IsSpace) || v.(string) == "" {
		return "must be a host name or an address; 0.0.0.0 listens on all interfaces"
	}
	return bareHost(v.(string))
}

// advertisedHost refuses addresses that clients cannot connect to.
func advertisedHost(v any) string {
	text := v.(string)
	if strings.TrimSpace(text) == "" || strings.ContainsFunc(text, unicode.IsSpace) || location.IsWildcard(text) {
		return "must be a name or an address that clients can connect to, not blank, 0.0.0.0 or ::"
	}
	return bareHost(text)
}

func redisURI(v any) string {
	text := v.(string)
	if text == "" {
		return ""
	}
	u, valid := parseURI(text)
	if !valid {
		return "must be redis://[user:password@]host[:port][/database]" + escapeHint
	}
	if u.Scheme == "redis+unix" && location.HasLocalPath(u) {
		return ""
	}
	overTCP := u.Scheme == "redis" || u.Scheme == "rediss"
	if !overTCP || u.Hostname() == "" {
		return "must be redis://[user:password@]host[:port][/database], rediss:// for TLS, or redis+unix:///path"
	}
	if n, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || n == 0) {
		return "must have a port of 1 to 65535"
	}
	if p := strings.Trim(u.Path, "/"); p != "" && strings.Trim(p, "0123456789") != "" {
		return "must have nothing but a database number after the host"
	}
	return ""
}

func logLevels(v any) string {
	if _, _, err := ParseLevels(v.(string)); err != nil {
		return err.Error()
	}
	return ""
}
