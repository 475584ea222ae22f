// Package topicconfig defines every topic setting: its name, type, default, validation and whether it has an effect.
// Names, types, ranges and messages follow Apache Kafka 4.4.
//
// A value comes from the first of these that sets it: the topic itself, the patterns of korvet.topics, this broker's
// dynamic defaults, the cluster-wide dynamic defaults, the server's configuration, and the built-in default.
package topicconfig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Type is a setting's type in DescribeConfigs (KIP-569).
type Type int8

const (
	Boolean Type = 1
	String  Type = 2
	Int     Type = 3
	Long    Type = 5
	Double  Type = 6
	List    Type = 7
)

// String returns Kafka's name for the type.
func (t Type) String() string {
	switch t {
	case Boolean:
		return "BOOLEAN"
	case Int:
		return "INT"
	case Long:
		return "LONG"
	case Double:
		return "DOUBLE"
	case List:
		return "LIST"
	default:
		return "STRING"
	}
}

// Effect says whether korvet acts on a setting.
type Effect int8

const (
	// Stored settings have no effect. They are validated, stored and described so that tools which set them work.
	Stored Effect = iota
	// Active settings have their documented effect.
	Active
)

// Setting describes one topic setting.
type Setting struct {
	Name         string
	Type         Type
	Default      string
	KafkaDefault string // set if it differs from Default
	Product      bool   // specific to korvet
	BrokerName   string // Kafka's broker setting for the default, if any
	CreationOnly bool   // cannot be altered after creation
	AtCreation   bool   // a default is stored with the topic, so later changes of it do not apply
	Effect       Effect
	Doc          string
	Choices      []string // if set, the only valid values, or items of a list

	check check
}

// check validates a canonical value. It returns the reason for rejecting it, in Kafka's wording, or "".
type check func(canonical string) (reason string)

// InvalidError reports an unknown setting or an invalid value, in Kafka's wording.
type InvalidError struct {
	Name   string
	Value  string
	Reason string // empty: the name is unknown
}

func (e *InvalidError) Error() string {
	if e.Reason == "" {
		return "Unknown topic config name: " + e.Name
	}
	return fmt.Sprintf("Invalid value %s for configuration %s: %s", e.Value, e.Name, e.Reason)
}

// Parse validates a value and returns its canonical form: trimmed, with numbers in decimal and lists deduplicated and
// comma-separated. The error is an *InvalidError.
func (s *Setting) Parse(value string) (string, error) {
	canonical, reason := s.Type.parse(strings.TrimSpace(value))
	if reason != "" {
		return "", &InvalidError{Name: s.Name, Value: value, Reason: reason}
	}
	if s.Name == compressionType && canonical == "none" {
		canonical = "uncompressed"
	}
	if s.check != nil {
		if reason := s.check(canonical); reason != "" {
			return "", &InvalidError{Name: s.Name, Value: value, Reason: reason}
		}
	}
	if reason := s.checkChoices(canonical); reason != "" {
		return "", &InvalidError{Name: s.Name, Value: value, Reason: reason}
	}
	return canonical, nil
}

// checkChoices is a check. A list may be empty.
func (s *Setting) checkChoices(canonical string) (reason string) {
	if s.Choices == nil {
		return ""
	}
	words := []string{canonical}
	if s.Type == List {
		words = SplitList(canonical)
	}
	if slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(s.Choices, w) }) {
		return "String must be one of: " + strings.Join(s.Choices, ", ")
	}
	return ""
}

// parse returns the canonical form of a trimmed value, or the reason why it is invalid.
func (t Type) parse(v string) (canonical, reason string) {
	switch t {
	case Boolean:
		if b := strings.ToLower(v); b == "true" || b == "false" {
			return b, ""
		}
		return "", "Expected value to be either true or false"
	case Int, Long:
		bits := 64
		if t == Int {
			bits = 32
		}
		n, err := strconv.ParseInt(v, 10, bits)
		if err != nil {
			return "", "Not a number of type " + t.String()
		}
		return strconv.FormatInt(n, 10), ""
	case Double:
		f, err := strconv.ParseFloat(v, 64)
		if err != nil || f != f {
			return "", "Not a number of type " + t.String()
		}
		return strconv.FormatFloat(f, 'g', -1, 64), ""
	case List:
		return strings.Join(distinct(SplitList(v)), ","), ""
	default:
		return v, ""
	}
}

// SplitList splits a comma-separated value into trimmed items. An empty value is an empty list.
func SplitList(v string) []string {
	if strings.TrimSpace(v) == "" {
		return nil
	}

	var items []string
	for {
		end := itemEnd(v)
		items = append(items, strings.TrimSpace(v[:end]))
		if end == len(v) {
			return items
		}
		v = v[end+1:]
	}
}

// distinct removes duplicates, keeping the first occurrence.
func distinct(words []string) []string {
	seen := make(map[string]bool, len(words))
	return slices.DeleteFunc(words, func(w string) bool {
		twice := seen[w]
		seen[w] = true
		return twice
	})
}

func atLeast(low int64) check {
	return func(v string) string {
		if n, _ := strconv.ParseInt(v, 10, 64); n < low {
			return fmt.Sprintf("Value must be at least %d", low)
		}
		return ""
	}
}

func between(low, high float64) check {
	return func(v string) string {
		n, _ := strconv.ParseFloat(v, 64)
		if n < low {
			return fmt.Sprintf("Value must be at least %v", int64(low))
		}
		if n > high {
			return fmt.Sprintf("Value must be no more than %v", int64(high))
		}
		return ""
	}
}

// or accepts value in addition to everything that c accepts.
func or(value string, c check) check {
	return func(v string) string {
		if v == value {
			return ""
		}
		return c(v)
	}
}

// valueFormats explains the values of remote.storage.iceberg.value.format that other brokers have.
func valueFormats(v string) string {
	if v == "avro" || v == "protobuf" {
		return "use schema, which reads " + v + " with the schema registry"
	}
	return ""
}

// throttledReplicas accepts * or a list of partition:broker pairs.
func throttledReplicas(v string) string {
	if v == "*" {
		return ""
	}
	for _, w := range SplitList(v) {
		partition, broker, ok := strings.Cut(w, ":")
		_, err1 := strconv.ParseUint(partition, 10, 31)
		_, err2 := strconv.ParseUint(broker, 10, 31)
		if !ok || err1 != nil || err2 != nil {
			return "must be the literal '*' or a list of replicas in the form " +
				"[partitionId]:[brokerId],[partitionId]:[brokerId],..."
		}
	}
	return ""
}
