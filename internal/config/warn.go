package config

import (
	"fmt"
	"os"
	"regexp"
)

// lookalikeFiles are names under which people expect settings to be found. They are reported and not read: such a file
// may belong to another program, and reading it could point an existing broker at other data.
var lookalikeFiles = []string{
	"korvet.yaml", "korvet.properties", "korvet.json", "korvet.toml", "korvet.conf", "korvet.yml.txt",
	"application.yml", "application.yaml", "application.properties",
	"config/korvet.yml", "config/application.yml", "config/application.yaml",
}

var placeholder = regexp.MustCompile(`\$\{[A-Za-z_][^}]*\}|^\$\([A-Z_][A-Z0-9_]*\)$`)

// warn reports input that probably does not do what its author expects.
func (s Sources) warn(entries []entry) {
	if s.Warn == nil {
		return
	}
	if s.File == "" && !s.NoFile {
		for _, name := range lookalikeFiles {
			if _, err := os.Stat(name); err == nil {
				s.Warn(fmt.Sprintf("%s is not read: settings come from %s, or from the YAML file named by --config", name, DefaultFile))
			}
		}
	}
	for _, e := range entries {
		if e.name != "" && placeholder.MatchString(e.text) {
			s.Warn(fmt.Sprintf("%s (%s) holds a placeholder, which is not expanded: put the value in the variable %s", e.shown, e.origin, envName(e.name)))
		}
	}
}
