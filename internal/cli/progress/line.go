// Package progress shows a status line on standard error while a command works.
package progress

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
)

const (
	drawInterval    = 250 * time.Millisecond
	eraseLine       = "\r\x1b[K"
	wrapOff, wrapOn = "\x1b[?7l", "\x1b[?7h" // a wrapped line could not be erased
)

// Line is a status line with the elapsed time. It is safe for concurrent use. Without a terminal it shows nothing.
type Line struct {
	terminal io.Writer // nil without one
	received atomic.Int64

	mu                      sync.Mutex
	status                  func() string
	shown, midLine, stopped bool
}

// Start shows text on standard error until Stop is called. It replaces e.Out and e.Err with writers that erase
// the line first.
func Start(e *process.Env, text string) *Line {
	p := &Line{}
	p.status = func() string {
		if n := p.received.Load(); n > 0 {
			return text + ": " + output.Size(n) + " read"
		}
		return text
	}
	if output.IsTerminal(e.Err) && e.Variable("TERM") != "dumb" {
		p.terminal = e.Err
		e.Out = erasingWriter{p, e.Out}
		e.Err = erasingWriter{p, e.Err}
		go p.run()
	}
	return p
}

func (l *Line) run() {
	start := time.Now()
	for now := range time.Tick(drawInterval) {
		if !l.draw(now.Sub(start)) {
			return
		}
	}
}

func (l *Line) draw(elapsed time.Duration) (running bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.stopped && !l.midLine {
		fmt.Fprintf(l.terminal, eraseLine+wrapOff+"%s (%v)"+wrapOn, escape.Line(l.status()),
			elapsed.Truncate(time.Second))
		l.shown = true
	}
	return !l.stopped
}

// Follow takes the text from status, which is called on another goroutine.
func (l *Line) Follow(status func() string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.status = status
}

// Set replaces the text.
func (l *Line) Set(text string) { l.Follow(func() string { return text }) }

// OnBrokerRead implements kgo.HookBrokerRead: the initial text is followed by the bytes fetched.
func (l *Line) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		l.received.Add(int64(bytes))
	}
}

// Stop erases the line, which is not drawn again.
func (l *Line) Stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.erase()
}

func (l *Line) erase() {
	if l.shown {
		fmt.Fprint(l.terminal, eraseLine)
		l.shown = false
	}
}

type erasingWriter struct {
	line *Line
	out  io.Writer
}

func (w erasingWriter) Write(text []byte) (int, error) {
	w.line.mu.Lock()
	defer w.line.mu.Unlock()
	w.line.erase()
	if len(text) > 0 {
		w.line.midLine = text[len(text)-1] != '\n'
	}
	return w.out.Write(text)
}
