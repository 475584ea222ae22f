package harness

import (
	"regexp"
	"strings"
	"testing"
)

var codeBlock = regexp.MustCompile("(?s)( *)```(?:sh|yaml)(\n.*?)```")

// Steps are the blocks of commands and settings of a guide that a test has yet to follow.
type Steps []string

// GuideSteps returns the blocks of a Markdown text, without the indentation of a list.
func GuideSteps(text string) (steps Steps) {
	for _, found := range codeBlock.FindAllStringSubmatch(text, -1) {
		steps = append(steps, strings.TrimSpace(strings.ReplaceAll(found[2], "\n"+found[1], "\n"))+"\n")
	}
	return steps
}

// Next removes and returns the first step. It fails the test unless that step contains text.
func (s *Steps) Next(t testing.TB, text string) string {
	t.Helper()
	steps := *s
	if len(steps) == 0 || !strings.Contains(steps[0], text) {
		t.Fatalf("the next step is not %q: %q", text, steps)
	}

	*s = steps[1:]
	return steps[0]
}
