package hadoop

import (
	"io/fs"
	"regexp"
	"strconv"
	"strings"
)

// umaskClause matches one clause of a symbolic umask, and captures its classes, its last operator and its rights.
var umaskClause = regexp.MustCompile(`^([ugoa]*)[-+=]*([-+=])([rwx]*)$`)

// parseUmask reads fs.permissions.umask-mode, which is an octal number or a list such as u=rwx,g=rx,o=.
func parseUmask(text string) (umask fs.FileMode, ok bool) {
	if octal, err := strconv.ParseUint(text, 8, 9); err == nil {
		return fs.FileMode(octal), true
	}

	allowed, ok := parseRights(text)
	return fs.ModePerm &^ allowed, ok
}

// parseRights returns what a symbolic umask allows. Unlike a shell, Hadoop applies each clause to a class without any
// rights. So only the last clause for a class counts, and one that takes rights away leaves none.
func parseRights(text string) (allowed fs.FileMode, ok bool) {
	for i, clause := range strings.Split(text, ",") {
		clause = strings.TrimSpace(clause)
		if clause == "" && i > 0 {
			continue
		}
		parts := umaskClause.FindStringSubmatch(clause)
		if parts == nil {
			return 0, false
		}

		classes := bitsOf(parts[1], map[rune]fs.FileMode{'u': 0o700, 'g': 0o070, 'o': 0o007})
		if classes == 0 {
			classes = fs.ModePerm
		}
		allowed &^= classes
		if parts[2] != "-" {
			allowed |= classes & bitsOf(parts[3], map[rune]fs.FileMode{'r': 0o444, 'w': 0o222, 'x': 0o111})
		}
	}
	return allowed, true
}

func bitsOf(letters string, meanings map[rune]fs.FileMode) (bits fs.FileMode) {
	for _, letter := range letters {
		bits |= meanings[letter]
	}
	return bits
}
