package app

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Within repeatWindow, a failure's message is logged once for each subject, such as a topic and partition or a
// request's path, and maxRepeats times in all.
const (
	repeatWindow = time.Minute
	maxRepeats   = 20
)

// limitRepeats bounds the rate of the lines that have the attribute error. It ignores the error's text, which often has
// a new file name or port at each attempt. A line counts the omitted ones before it in the attribute suppressed.
func limitRepeats(log *slog.Logger) *slog.Logger {
	return slog.New(repeatLimiter{log.Handler(), &repeats{byMessage: map[string]*repeatedMessage{}}})
}

type repeatLimiter struct {
	slog.Handler
	repeats *repeats
}

type repeats struct {
	mu        sync.Mutex
	byMessage map[string]*repeatedMessage // messages are constants, so this is bounded
}

type repeatedMessage struct {
	since      time.Time
	subjects   map[string]bool // logged since then
	suppressed int
}

// Handle implements slog.Handler.
func (l repeatLimiter) Handle(ctx context.Context, r slog.Record) error {
	failure, subject := false, ""
	r.Attrs(func(a slog.Attr) bool {
		switch a.Key {
		case "error":
			failure = true
		case "topic", "partition", "operation", "table", "path":
			subject += a.Value.String() + " "
		}
		return true
	})
	if failure && r.Level >= slog.LevelInfo {
		suppressed, ok := l.repeats.admit(r.Message, subject, r.Time)
		if !ok {
			return nil
		}
		if suppressed > 0 {
			r = r.Clone()
			r.Add("suppressed", suppressed)
		}
	}
	return l.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (l repeatLimiter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return repeatLimiter{l.Handler.WithAttrs(attrs), l.repeats}
}

// WithGroup implements slog.Handler.
func (l repeatLimiter) WithGroup(name string) slog.Handler {
	return repeatLimiter{l.Handler.WithGroup(name), l.repeats}
}

func (r *repeats) admit(message, subject string, now time.Time) (suppressed int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.byMessage[message]
	if m == nil {
		m = &repeatedMessage{}
		r.byMessage[message] = m
	}
	if m.subjects == nil || now.Sub(m.since) >= repeatWindow {
		m.since, m.subjects = now, map[string]bool{}
	}
	if m.subjects[subject] || len(m.subjects) == maxRepeats {
		m.suppressed++
		return 0, false
	}
	m.subjects[subject] = true
	suppressed, m.suppressed = m.suppressed, 0
	return suppressed, true
}
