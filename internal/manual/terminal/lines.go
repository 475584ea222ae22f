package terminal

import (
	"strings"
	"unicode/utf8"
)

// glue stands for a space at which wrap must not break a line. join turns it back into a space.
const glue = "\u00a0"

func unbreakable(text string) string { return strings.ReplaceAll(text, " ", glue) }

func columns(text string) int { return utf8.RuneCountInString(text) }

// wrap breaks text at spaces. A word that is longer than width gets a line of its own.
func wrap(text string, width int) []string {
	var lines []string
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == '\n' }) {
		last := len(lines) - 1
		if last >= 0 && columns(lines[last])+1+columns(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// indent puts one prefix before the first line, and another before the others.
func indent(lines []string, first, others string) []string {
	indented := make([]string, len(lines))
	prefix := first
	for i, line := range lines {
		indented[i] = strings.TrimRight(prefix+line, " ")
		prefix = others
	}
	return indented
}

func join(lines []string) string {
	return strings.ReplaceAll(strings.Join(lines, "\n"), glue, " ") + "\n"
}
