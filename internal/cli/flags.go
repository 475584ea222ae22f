package cli

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// useCommonParsers makes every number and duration flag of a command tree use package units. On its own, pflag reads
// 0100 as octal and does not know 7d. Paths are read by package location.
func useCommonParsers(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		switch kind := strings.TrimPrefix(f.Value.Type(), "u"); {
		case takesPath(f):
			f.Value = normalizedFlag{f.Value, location.Path}
		case kind == "duration":
			f.Value = normalizedFlag{f.Value, normalizeDuration}
		case strings.HasPrefix(kind, "int") && strings.HasSuffix(kind, "Slice"):
			f.Value = normalizedFlag{f.Value, normalizeInts}
		case strings.HasPrefix(kind, "int"):
			f.Value = normalizedFlag{f.Value, normalizeInt}
		default:
			return
		}
		if f.DefValue == "0s" || f.DefValue == "[]" { // help omits these defaults only for pflag's own types
			f.DefValue = ""
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		useCommonParsers(sub)
	}
}

// takesPath reports whether a flag's help calls its value a file or directory. A connection.CommandConfigFlag is
// found by its type, so it cannot be wrapped, and reads its path itself.
func takesPath(f *pflag.Flag) bool {
	_, readsItself := f.Value.(connection.CommandConfigFlag)
	name, _ := pflag.UnquoteUsage(f)
	return !readsItself && (name == "file" || name == "directory")
}

// checkTimeout refuses a --timeout that would expire at once. A command that gives 0 a meaning says so in the flag's help.
func checkTimeout(flags *pflag.FlagSet) error {
	timeout, err := flags.GetDuration("timeout")
	if err != nil || timeout > 0 { // The only error is that the command has no such flag.
		return nil
	}

	switch {
	case !strings.Contains(flags.Lookup("timeout").Usage, "; 0 means "):
		return usage.Errorf("--timeout must be greater than 0")
	case timeout < 0:
		return usage.Errorf("--timeout must not be negative")
	}
	return nil
}

// normalizedFlag rewrites a value into the form that pflag reads correctly.
type normalizedFlag struct {
	pflag.Value
	normalize func(string) (string, error)
}

func (f normalizedFlag) Set(text string) error {
	text, err := f.normalize(text)
	if err != nil {
		return err
	}
	return f.Value.Set(text)
}

func normalizeDuration(text string) (string, error) {
	d, err := units.ParseDuration(text)
	return d.String(), err
}

func normalizeInt(text string) (string, error) {
	n, err := units.ParseInt(text, 64)
	return strconv.FormatInt(n, 10), err
}

func normalizeInts(text string) (_ string, err error) {
	items := strings.Split(strings.ReplaceAll(text, ";", ","), ",")
	for i := range items {
		items[i], err = normalizeInt(items[i])
		if err != nil {
			return "", err
		}
	}
	return strings.Join(items, ","), nil
}
