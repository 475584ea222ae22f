package main

import (
	"fmt"
	"os"
	"time"
)

// idleMeter reads the processors' idle time from Linux. Other systems never seem idle, and so run one test a processor.
type idleMeter struct {
	at   time.Time
	idle time.Duration
}

func newIdleMeter() *idleMeter { return &idleMeter{at: time.Now(), idle: idleTime()} }

// idleCores returns how many processors were idle on average since the last call.
func (m *idleMeter) idleCores() float64 {
	before := *m
	*m = *newIdleMeter()
	return float64(m.idle-before.idle) / float64(m.at.Sub(before.at))
}

// idleTime returns the idle time of all processors since the machine started.
func idleTime() time.Duration {
	text, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return 0
	}

	var up, idle float64
	if _, err := fmt.Sscan(string(text), &up, &idle); err != nil {
		return 0
	}
	return time.Duration(idle * float64(time.Second))
}
