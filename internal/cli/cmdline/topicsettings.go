package cmdline

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
)

// ParseTopicConfigs reads --config name=value flags.
func ParseTopicConfigs(flags []string, warn func(string)) (map[string]*string, error) {
	return ParseTopicSettings("--config", flags, warn)
}

// ParseTopicSettings reads the name=value arguments of a repeatable option.
func ParseTopicSettings(option string, flags []string, warn func(string)) (map[string]*string, error) {
	configs := map[string]*string{}
	given := NewSingleValues(warn)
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
		given.Add(option+" "+name, value)
		configs[name] = &value
	}
	return configs, nil
}
