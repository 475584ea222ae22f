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
	if strings.EqualFold(value, "utc") || strings.EqualFold(value, "gmt") {
		value = strings.ToUpper(value)
	}
	if findZone(value) == nil {
		return "", errors.New("must be a name such as Europe/Rome, or an offset of whole hours")
	}
	return value, nil
}

var (
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]*(/[\w+-]+){0,2}$`)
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
