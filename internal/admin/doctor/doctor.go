// Package doctor has the checks of korvet doctor. A check reports what it cannot reach as a finding, never as an error,
// and every warning or error comes with a fix.
package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

// Check names what is examined. Its methods return the findings about it.
type Check struct {
	Area    string `json:"area"`
	Subject string `json:"subject"` // an address or a path; may be empty
}

// recoveryFileArea keeps the name by which scripts select it in JSON.
const recoveryFileArea = "backup"

// Heading returns the area as people read it.
func (c Check) Heading() string {
	if c.Area == recoveryFileArea {
		return "recovery-file"
	}
	return c.Area
}

// Finding is one result of a check.
type Finding struct {
	Check
	Level   redischeck.Level `json:"level"`
	Message string           `json:"message"`
	Fix     string           `json:"fix,omitempty"`
}

// Pass reports something that is in order.
func (c Check) Pass(message string) Finding { return Finding{c, redischeck.OK, message, ""} }

// Warn reports a risk, or something that could not be checked.
func (c Check) Warn(message, fix string) Finding { return Finding{c, redischeck.Warning, message, fix} }

// Fail reports something that loses records or stops brokers or clients.
func (c Check) Fail(message, fix string) Finding { return Finding{c, redischeck.Error, message, fix} }

// Step is a check that is ready to run.
type Step func(context.Context) []Finding

// Run runs steps concurrently, so that one that hangs uses up nobody else's time, and returns their findings in order.
func Run(ctx context.Context, steps ...Step) []Finding {
	results := make([][]Finding, len(steps))
	var running sync.WaitGroup
	for i, step := range steps {
		running.Go(func() { results[i] = step(ctx) })
	}
	running.Wait()
	return slices.Concat(results...)
}

const (
	skewWarning = 2 * time.Second // HTTP dates and object times count whole seconds
	skewError   = time.Minute
)

// clock judges a time that the subject read from its clock between before and after on ours.
func (c Check) clock(theirs, before, after time.Time) Finding {
	skew, direction := theirs.Sub(after), "ahead of"
	if theirs.Before(before) {
		skew, direction = before.Sub(theirs), "behind"
	}
	message := fmt.Sprintf("its clock is %v %s this machine's, which shifts timestamps and retention",
		skew.Round(time.Second), direction)
	const fix = "synchronize both machines with NTP (timedatectl set-ntp true) before restarting any broker"
	switch {
	case skew > skewError:
		return c.Fail(message, fix)
	case skew > skewWarning:
		return c.Warn(message, fix)
	}
	return c.Pass("its clock agrees with this machine's")
}
