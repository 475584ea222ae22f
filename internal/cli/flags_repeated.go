package cli

import (
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/process"
)

// warnOfRepeatedFlags reports the flags and settings of the command line that have lost a value to a later one.
func warnOfRepeatedFlags(e *process.Env, flags *pflag.FlagSet) {
	given := cmdline.NewSingleValues(e.Warn)
	for _, setting := range e.Settings {
		name, value, _ := strings.Cut(setting, "=")
		given.Add(name, value)
	}

	// pflag forgets earlier values, so the line is parsed again. That sets no flag, and cobra has reported any error.
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.AddFlagSet(flags)
	_ = again.ParseAll(e.Args, func(f *pflag.Flag, value string) error {
		if !collectsValues(f) {
			given.Add("--"+f.Name, value)
		}
		return nil
	})
}

// collectsValues reports whether a repeated flag keeps all its values.
func collectsValues(f *pflag.Flag) bool {
	_, isFilter := f.Value.(*cmdline.Filter)
	kind := f.Value.Type()
	return isFilter || strings.HasSuffix(kind, "Slice") || strings.HasSuffix(kind, "Array")
}
