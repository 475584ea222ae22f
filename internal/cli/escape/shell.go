package escape

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w./,:+-][\w./,:+=-]*$`)

// Shell returns text as one word of a command that the user may paste into a POSIX shell.
func Shell(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
