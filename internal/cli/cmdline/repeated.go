package cmdline

import (
	"fmt"
	"slices"
	"strings"
)

// SingleValues warns of names that take one value and get different ones. It prints no value, which may be a secret.
type SingleValues struct {
	warn   func(string)
	last   map[string]string
	warned []string
}

// NewSingleValues returns a SingleValues that has seen no name.
func NewSingleValues(warn func(string)) *SingleValues {
	return &SingleValues{warn: warn, last: map[string]string{}}
}

// Add notes a value. It warns once for each name.
func (s *SingleValues) Add(name, value string) {
	previous, isRepeated := s.last[name]
	s.last[name] = value
	if !isRepeated || previous == value || slices.Contains(s.warned, name) {
		return
	}

	advice := ""
	// The lists are not joined: if a script overrides an earlier address, the command could act on the wrong cluster.
	if strings.HasSuffix(name, "bootstrap-server") {
		advice = "; separate the brokers of one cluster with commas"
	}
	s.warned = append(s.warned, name)
	s.warn(fmt.Sprintf("%s is given more than once, and only its last value applies%s", name, advice))
}
