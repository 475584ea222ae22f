package settings

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // korvet's image has no zone files.
)

func timeZone(value string) (string, error) {
	// PostgreSQL ignores the case of a name, and these spellings cover nearly all.
	titled := wordStart.ReplaceAllStringFunc(strings.ToLower(value), strings.ToUpper)
	for _, spelling := range []string{value, titled, strings.ToUpper(value)} {
		if findZone(spelling) != nil {
			return spelling, nil
		}
	}
	return "", errors.New("must be a name such as Europe/Rome, or an offset of whole hours")
}

var (
	wordStart = regexp.MustCompile(`(^|[/_])[a-z]`)
	zoneName  = regexp.MustCompile(`^[A-Z][\w+-]*(/[\w+-]+){0,2}$`)
	// An offset in POSIX's notation, which Java's zones arrive in, counts westward. A plain number counts eastward.
	posixOffset = regexp.MustCompile(`^(?i)(?:(?:GMT|UTC)([-+]?\d\d?)(?::00)?|([-+]?\d\d?):00)$`)
)

// findZone returns nil for a zone that has no name in the IANA's list.
func findZone(name string) *time.Location {
	if hours, err := strconv.Atoi(name); err == nil {
		name = fmt.Sprintf("Etc/GMT%+d", -hours)
	} else if match := posixOffset.FindStringSubmatch(name); match != nil {
		hours, _ := strconv.Atoi(match[1] + match[2])
		name = fmt.Sprintf("Etc/GMT%+d", hours)
	}
	if name == "Local" || !zoneName.MatchString(name) {
		return nil
	}

	zone, _ := time.LoadLocation(name)
	return zone
}
