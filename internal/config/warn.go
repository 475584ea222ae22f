package config

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
)

// lookalikeFiles are names under which people expect settings to be found. They are reported and not read: such a file
// may belong to another program, and reading it could point an existing broker at other data.
var lookalikeFiles = []string{
	"korvet.yaml", "korvet.properties", "korvet.json", "korvet.toml", "korvet.conf", "korvet.yml.txt",
	"application.yml", "application.yaml", "application.properties",
	"config/korvet.yml", "config/application.yml", "config/application.yaml",
}

var placeholder = regexp.MustCompile(`\$\{[A-Za-z_][^}]*\}|^\$\([A-Z_][A-Z0-9_]*\)$`)

func (s Sources) warnf(format string, args ...any) {
	if s.Warn != nil {
		s.Warn(fmt.Sprintf(format, args...))
	}
}

// warn reports input that probably does not do what its author expects.
func (s Sources) warn(entries []entry) {
	if s.File == "" && !s.NoFile {
		for _, name := range lookalikeFiles {
			if _, err := os.Stat(name); err == nil {
				s.warnf("%s is not read: settings come from %s, or from the YAML file named by --config",
					name, DefaultFile)
			}
		}
	}
	for _, e := range entries {
		if e.hasPlaceholder() && e.mayMeanIt() {
			s.warnf("%s (%s) %s", e.shown, e.origin, e.placeholderAdvice())
		}
		if warning := e.warning(); warning != "" {
			s.warnf("%s (%s) %s", e.shown, e.origin, warning)
		}
	}
}

// refusePlaceholders returns a problem for each value that was meant to be expanded, and so cannot take effect.
func refusePlaceholders(entries []entry) (problems Problems) {
	for _, e := range entries {
		if e.hasPlaceholder() && !e.mayMeanIt() {
			problems = append(problems, e.problem(e.placeholderAdvice()))
		}
	}
	return problems
}

func (e entry) hasPlaceholder() bool {
	namesGroups := strings.Contains(e.text, "(?<") // A mapping rule refers to such a group as ${name}.
	return e.name != "" && !namesGroups && placeholder.MatchString(e.text)
}

// mayMeanIt reports whether an entry's placeholder may be a part of a generated secret. A secret's file is never a template.
func (e entry) mayMeanIt() bool {
	isPart := placeholder.FindString(e.text) != units.Trim(e.text)
	return e.file != "" || (IsSecret(e.name) && isPart)
}

func (e entry) placeholderAdvice() string {
	return "holds a placeholder, which is not expanded: put the value in the variable " + envName(e.name)
}

// semicolonPair matches a name=value pair after a semicolon, in a list that only commas separate.
var semicolonPair = regexp.MustCompile(`;\s*[\w.-]+=`)

// warning describes a value that is valid but probably not what was meant. It does not repeat the value, which may be a
// secret.
func (e entry) warning() string {
	if m := topicSetting.FindStringSubmatch(e.name); m != nil {
		return patternWarning(m[2], e.text)
	}
	if m := declaredSetting.FindStringSubmatch(e.name); m != nil {
		return declaredWarning(m[2], e.text)
	}
	row := rowOf(e.name)
	if row == nil || row.problemWith(row.normalize(e.text)) != "" {
		return "" // Load reports it
	}
	switch text := row.normalize(e.text); {
	case e.name == DeclaredSetting: // Padding is dropped.
	case e.name == superUsersName:
		for _, principal := range units.SplitPrincipals(text) {
			if warning := units.PrincipalWarning(principal); warning != "" {
				return fmt.Sprintf("has the principal %q, which %s", principal, warning)
			}
		}
	case strings.HasSuffix(e.name, ".properties") && semicolonPair.MatchString(text):
		return "has a semicolon, which counts as part of a value: separate properties with commas"
	case strings.HasSuffix(e.name, ".advertised-host") && strings.Contains(text, "%"):
		return "has a zone, which names an interface of this machine and means nothing to clients on others"
	case row.kind() == "text":
		return units.PaddingWarning(text)
	case row.kind() == "duration" && !strings.HasSuffix(e.name, "-ms"):
		n, err := units.ParseInt(text, 64)
		if usual, _ := units.ParseMillis(row.def); err == nil && n > 0 && n < 1000 && usual >= time.Second {
			return fmt.Sprintf("has no unit, so it counts milliseconds: write %dms or %[1]ds", n)
		}
	}
	return ""
}

func patternWarning(field, text string) string {
	switch {
	case strings.HasSuffix(field, "retention-time"):
		return units.RetentionWarning(text)
	case strings.HasSuffix(field, "retention-bytes"):
		return units.RetentionSizeWarning(text)
	}
	return ""
}
