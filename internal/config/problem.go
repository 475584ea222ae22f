package config

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/util/spelling"
)

const mask = redact.Mask

// Problem describes one invalid setting.
type Problem struct {
	Name    string // as the user wrote it
	Value   string // with secrets masked
	Origin  string // where it was set
	Message string
}

func (p Problem) String() string {
	if p.Origin == "" {
		return fmt.Sprintf("%s: %s", p.Name, p.Message)
	}
	return fmt.Sprintf("%s=%q (%s): %s", p.Name, p.Value, p.Origin, p.Message)
}

// Problems lists all invalid settings. Its error text has one line for each.
type Problems []Problem

func (p Problems) Error() string {
	lines := make([]string, 0, 1+len(p))
	lines = append(lines, fmt.Sprintf("%d wrong settings:", len(p)))
	if len(p) == 1 {
		lines[0] = "wrong setting:"
	}
	for _, problem := range p {
		lines = append(lines, "  "+problem.String())
	}
	return strings.Join(lines, "\n")
}

// unknown returns the message for a name that is not a setting.
func unknown(name string, known []string) string {
	if strings.HasPrefix(envName(strings.TrimPrefix(name, "--")), "KORVET_UI_") {
		return "not in this version: the web console's settings are korvet.console.*"
	}
	for _, group := range unsupportedGroups {
		if strings.HasPrefix(strings.TrimPrefix(name, "--"), group) || strings.HasPrefix(name, envName(group)) {
			return "not in this version: remove it"
		}
	}
	if near := nearest(name, known); near != "" {
		return fmt.Sprintf("unknown setting, did you mean %s?", near)
	}
	return "unknown setting"
}

// nearest returns the known name that most resembles name, or "". A name qualifies if it is within a few edits, or is
// the only one with the same last word.
func nearest(name string, known []string) string {
	best, edits := "", len(name)/4+1
	var sameWord []string
	word := name[strings.LastIndexAny(name, "._")+1:]
	for _, k := range known {
		if d := spelling.Distance(name, k); d < edits {
			best, edits = k, d
		}
		if word != "" && (strings.HasSuffix(k, "."+word) || strings.HasSuffix(k, "_"+word)) {
			sameWord = append(sameWord, k)
		}
	}
	if best == "" && len(sameWord) == 1 {
		return sameWord[0]
	}
	return best
}
