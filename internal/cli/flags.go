package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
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

// takesPath reports whether a flag's help calls its value a file or directory. A commandConfigFlag is found by its type,
// so it cannot be wrapped, and reads its path itself.
func takesPath(f *pflag.Flag) bool {
	_, readsItself := f.Value.(commandConfigFlag)
	name, _ := pflag.UnquoteUsage(f)
	return !readsItself && (name == "file" || name == "directory")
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

// trimEach removes the padding around each item, in place.
func trimEach(items []string) []string {
	for i := range items {
		items[i] = units.Trim(items[i])
	}
	return items
}

// warnAboutNames reports names of groups or transactional ids that are valid, but probably mistyped.
func (e *env) warnAboutNames(kind string, names ...string) {
	for _, name := range names {
		if warning := units.NameWarning(name); warning != "" {
			e.warn(fmt.Sprintf("%s %q %s", kind, name, warning))
		}
	}
}

// parseTopicConfigs reads --config name=value flags.
func parseTopicConfigs(flags []string, warn func(string)) (map[string]*string, error) {
	return parseTopicSettings("--config", flags, warn)
}

// parseTopicSettings reads the name=value arguments of a repeatable option.
func parseTopicSettings(option string, flags []string, warn func(string)) (map[string]*string, error) {
	configs := map[string]*string{}
	given := newSingleValues(warn)
	for _, flag := range flags {
		name, text, ok := strings.Cut(flag, "=")
		name = units.Trim(name)
		if !ok || name == "" {
			return nil, fmt.Errorf("%s %s: write it as name=value", option, flag)
		}
		if strings.Contains(text, "=") {
			return nil, fmt.Errorf("%s %s: repeat %s for each setting", option, flag, option)
		}
		value, err := topicconfig.ParseSetting(name, text)
		if err != nil {
			return nil, fmt.Errorf("%s %w", option, err)
		}
		if warning := topicconfig.SettingWarning(name, text); warning != "" {
			warn(warning)
		}
		given.add(option+" "+name, value)
		configs[name] = &value
	}
	return configs, nil
}
