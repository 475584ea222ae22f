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
	for _, spelling := range spellings(value) {
		if findZone(spelling) != nil {
			return spelling, nil
		}
	}
	return "", errors.New("must be a name such as Europe/Rome, or an offset of whole hours")
}

// spellings covers nearly all names of zones, whose case PostgreSQL ignores.
func spellings(name string) []string {
	return []string{name, wordStart.ReplaceAllStringFunc(strings.ToLower(name), strings.ToUpper), strings.ToUpper(name)}
}

// NamedZone returns the zone that has a name in the IANA's list, or nil.
func NamedZone(name string) *time.Location {
	for _, spelling := range spellings(name) {
		if zone := loadZone(spelling); zone != nil {
			return zone
		}
	}
	return nil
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
	return loadZone(name)
}

func loadZone(name string) *time.Location {
	if name == "Local" || !zoneName.MatchString(name) {
		return nil
	}

	zone, _ := time.LoadLocation(name)
	return zone
}
