package setup

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
)

// Retention is how long records or rows are kept.
type Retention time.Duration

const (
	day = 24 * time.Hour

	// Forever is a retention without a limit.
	Forever Retention = -1
	// DefaultRetention is Kafka's, and so korvet's.
	DefaultRetention = Retention(7 * day)
)

// ParseRetention reads "forever" or a duration with a unit.
func ParseRetention(text string) (Retention, error) {
	text = strings.ToLower(units.Trim(text))
	if units.IsForever(text) || text == "-1" {
		return Forever, nil
	}

	d, err := units.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%q is neither forever nor a duration such as 12h, 30d or 1y", text)
	}
	// 6m is more likely to mean months than minutes, and would delete nearly everything.
	if d < time.Hour {
		return 0, fmt.Errorf("%s is less than an hour: write months as days, such as 180d", text)
	}
	return Retention(d.Truncate(time.Millisecond)), nil
}

// CheckRows refuses a retention of rows that is shorter than that of the records.
func CheckRows(rows, records Retention) error {
	if rows != records && !rows.exceeds(records) {
		return errors.New("rows stay at least as long as records, which are kept " + records.String())
	}
	return nil
}

func (r Retention) exceeds(other Retention) bool {
	return other != Forever && (r == Forever || r > other)
}

// String completes the sentence "Records are kept".
func (r Retention) String() string {
	d := time.Duration(r)
	switch {
	case r == Forever:
		return "forever"
	case d == day:
		return "for a day"
	case d%day == 0:
		return fmt.Sprintf("for %d days", d/day)
	}
	return "for " + r.Setting()
}

// Answer returns the retention as a user types it.
func (r Retention) Answer() string {
	if r == Forever {
		return "forever"
	}
	return r.Setting()
}

// Setting returns the retention as a settings file has it.
func (r Retention) Setting() string {
	d := time.Duration(r)
	switch {
	case r == Forever:
		return "-1"
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}
