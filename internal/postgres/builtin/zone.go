package builtin

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// zone converts between a timestamptz and what a time zone's clocks show, in SQL.
//
// All calendar arithmetic is done on plain timestamps, since that of DuckDB's time zones is slow and has other rules.
type zone struct {
	name    string // SQL, unless the zone is fixed
	isFixed bool
	offset  int // in seconds east of Greenwich, if the zone is fixed
}

var utc = zone{isFixed: true}

func zoneOf(location *time.Location) zone {
	sample := time.Unix(0, 0).In(location)
	start, end := sample.ZoneBounds()
	_, offset := sample.Zone()
	return zone{name: Quote(location.String()), isFixed: start.IsZero() && end.IsZero(), offset: offset}
}

func (e *Env) location() *time.Location { return cmp.Or(e.Zone, time.UTC) }

func (e *Env) zone() zone { return zoneOf(e.location()) }

// local returns the timestamp for a timestamptz. Only infinities reach the second branch in a fixed zone.
func (z zone) local(moment string) string {
	if !z.isFixed {
		return "timezone(" + z.name + ", " + moment + ")"
	}
	return Expand(`coalesce(make_timestamp(epoch_us($1)`+plus(z.offset*1e6)+`), timezone('UTC', $1))`, moment)
}

// absolute returns the timestamptz for a timestamp. DuckDB resolves skipped and repeated times as PostgreSQL does.
func (z zone) absolute(local string) string {
	if !z.isFixed {
		return "timezone(" + z.name + ", " + local + ")"
	}
	return Expand(`coalesce(make_timestamptz(epoch_us($1)`+plus(-z.offset*1e6)+`), timezone('UTC', $1))`, local)
}

// offsetAt returns the seconds by which the clocks are ahead of UTC at a timestamptz.
func (z zone) offsetAt(moment string) string {
	return Let(func(v ...string) string {
		return fmt.Sprintf("(epoch_us(%s) - epoch_us(%s)) // 1000000", z.local(v[0]), v[0])
	}, moment)
}

func plus(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" + (%d)", n)
}

// zoneArg returns the zone that an argument names.
func (c *Call) zoneArg(name Value) (zone, error) {
	if name.Constant == nil {
		// DuckDB has other meanings for abbreviations and offsets.
		isOther := `NOT regexp_full_match($1, '(?i)UTC|GMT|(Africa|America|Antarctica|Asia|Atlantic|Australia|Europe|Indian|Pacific|US|Etc)/.+')`
		message := `'korvet does not support the time zone "' || left($1, 200) || '" unless it is a constant'`
		return zone{name: Expand(CheckWith(isOther, sqlstate.FeatureNotSupported, message, "$1"), name.SQL)}, nil
	}

	location, err := findZone(*name.Constant)
	if err != nil {
		return zone{}, err
	}
	return zoneOf(location), nil
}

// abbreviations has the minutes east of Greenwich of the common abbreviations whose meaning has never changed.
var abbreviations = map[string]int{
	"z": 0, "zulu": 0, "ut": 0, "utc": 0, "uct": 0, "gmt": 0, "wet": 0, "bst": 60, "cet": 60, "cest": 120, "met": 60, "mest": 120,
	"mez": 60, "mesz": 120, "eet": 120, "eest": 180, "wat": 60, "sast": 120, "eat": 180, "ist": 120, "idt": 180, "pkt": 300,
	"ict": 420, "hkt": 480, "pht": 480, "myt": 480, "jst": 540, "kst": 540, "awst": 480, "acst": 570, "acdt": 630, "aest": 600,
	"aedt": 660, "nzst": 720, "nzdt": 780, "brt": -180, "brst": -120, "nst": -210, "ndt": -150, "ast": -240, "adt": -180,
	"est": -300, "edt": -240, "cst": -360, "cdt": -300, "mst": -420, "mdt": -360, "pst": -480, "pdt": -420, "akst": -540,
	"akdt": -480, "hst": -600,
}

// posixZone matches an offset in POSIX's notation, which counts westward.
var posixZone = regexp.MustCompile(`^(?i)(?:utc|gmt)?([-+]?)(\d\d?)(?::([0-5]\d)(?::([0-5]\d))?)?$`)

// findZone returns the zone for what may follow AT TIME ZONE.
func findZone(name string) (*time.Location, error) {
	if minutes, ok := abbreviations[strings.ToLower(name)]; ok {
		return time.FixedZone(name, 60*minutes), nil
	}
	if match := posixZone.FindStringSubmatch(name); match != nil {
		return time.FixedZone(name, -offsetOf(match[1:])), nil
	}
	if location := settings.NamedZone(name); location != nil {
		return location, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidParameterValue, "time zone %.200q not recognized", name).
		WithHint("Use a name such as Europe/Rome.")
}

// offsetOf returns the seconds for a sign, hours, minutes and seconds.
func offsetOf(parts []string) int {
	seconds := 3600*atoi(parts[1]) + 60*atoi(parts[2]) + atoi(parts[3])
	if parts[0] == "-" {
		return -seconds
	}
	return seconds
}

// atoi reads digits that a pattern has matched. It returns 0 for none, and the largest int for too many.
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// resolve returns the moment at which a zone's clocks show a time, which is given as if it were in UTC. A skipped time
// has the offset from before the change, and a repeated one that from after it.
func resolve(local time.Time, location *time.Location) time.Time {
	const day = 24 * time.Hour
	_, before := local.Add(-day).In(location).Zone()
	_, after := local.Add(day).In(location).Zone()

	moment := local.Add(-time.Duration(after) * time.Second)
	if _, offset := moment.In(location).Zone(); offset == after {
		return moment
	}
	return local.Add(-time.Duration(before) * time.Second)
}
