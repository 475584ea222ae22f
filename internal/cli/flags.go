package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/config/units"
)

// useCommonParsers makes every number and duration flag of a command tree use package units. On its own, pflag reads
// 0100 as octal and does not know 7d.
func useCommonParsers(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		switch kind := strings.TrimPrefix(f.Value.Type(), "u"); {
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
	items := strings.Split(text, ",")
	for i := range items {
		if items[i], err = normalizeInt(items[i]); err != nil {
			return "", err
		}
	}
	return strings.Join(items, ","), nil
}

// isShortTimestamp reports whether text is a number that, as Unix milliseconds, lies before 1973. It was probably meant as
// seconds, days or a date.
func isShortTimestamp(text string) bool {
	n, err := units.ParseInt(text, 64)
	return err == nil && n > 0 && n < 1e11
}

// trimEach removes the spaces around each item, in place.
func trimEach(items []string) []string {
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// parseTopicConfigs reads --config name=value flags.
func parseTopicConfigs(flags []string) (map[string]*string, error) {
	configs := map[string]*string{}
	for _, flag := range flags {
		name, value, ok := strings.Cut(flag, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return nil, fmt.Errorf("--config %s: write it as name=value", flag)
		}
		value = toKafkaValue(name, value)
		configs[name] = &value
	}
	return configs, nil
}

// toKafkaValue converts retention.ms=7d or segment.bytes=1Gi to the plain number that Kafka's protocol requires. What it
// cannot convert is left for the broker to judge.
func toKafkaValue(name, value string) string {
	if d, err := units.ParseMillis(value); err == nil && strings.HasSuffix(name, ".ms") {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	if n, err := units.ParseSize(value); err == nil && strings.HasSuffix(name, ".bytes") {
		return strconv.FormatInt(n, 10)
	}
	if strings.HasSuffix(name, "compression.type") || strings.HasSuffix(name, ".value.format") || name == "cleanup.policy" {
		return strings.ToLower(value)
	}
	return value
}
