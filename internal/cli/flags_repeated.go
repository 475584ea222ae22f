package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// singleValues warns of names that take one value and get different ones. It prints no value, which may be a secret.
type singleValues struct {
	warn   func(string)
	last   map[string]string
	warned []string
}

func newSingleValues(warn func(string)) *singleValues {
	return &singleValues{warn: warn, last: map[string]string{}}
}

func (s *singleValues) add(name, value string) {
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

// warnOfRepeatedFlags reports the flags and settings of the command line that have lost a value to a later one.
func (e *env) warnOfRepeatedFlags(flags *pflag.FlagSet) {
	given := newSingleValues(e.warn)
	for _, setting := range e.settings {
		name, value, _ := strings.Cut(setting, "=")
		given.add(name, value)
	}

	// pflag forgets earlier values, so the line is parsed again. That sets no flag, and cobra has reported any error.
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.SetNormalizeFunc(flags.GetNormalizeFunc())
	again.AddFlagSet(flags)
	_ = again.ParseAll(e.args, func(f *pflag.Flag, value string) error {
		if !collectsValues(f) {
			given.add("--"+f.Name, value)
		}
		return nil
	})
}

// collectsValues reports whether a repeated flag keeps all its values.
func collectsValues(f *pflag.Flag) bool {
	_, isFilter := f.Value.(*filter)
	kind := f.Value.Type()
	return isFilter || strings.HasSuffix(kind, "Slice") || strings.HasSuffix(kind, "Array")
}
