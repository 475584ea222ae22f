package cli

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/cli/escape"
)

const (
	progressInterval = 250 * time.Millisecond
	eraseLine        = "\r\x1b[K"
	wrapOff, wrapOn  = "\x1b[?7l", "\x1b[?7h" // a wrapped line could not be erased
)

// progress is a status line with the elapsed time. It is safe for concurrent use. Without a terminal it shows nothing.
type progress struct {
	terminal io.Writer // nil without one
	received atomic.Int64

	mu                      sync.Mutex
	status                  func() string
	shown, midLine, stopped bool
}

// startProgress shows text on standard error until stop is called. It replaces e.out and e.err with writers that erase
// the line first.
func (e *env) startProgress(text string) *progress {
	p := &progress{}
	p.status = func() string {
		if n := p.received.Load(); n > 0 {
			return text + ": " + sizeText(n) + " read"
		}
		return text
	}
	if isTerminal(e.err) && variable(e.vars, "TERM") != "dumb" {
		p.terminal = e.err
		e.out = progressWriter{p, e.out}
		e.err = progressWriter{p, e.err}
		go p.run()
	}
	return p
}

func (p *progress) run() {
	start := time.Now()
	for now := range time.Tick(progressInterval) {
		if !p.draw(now.Sub(start)) {
			return
		}
	}
}

func (p *progress) draw(elapsed time.Duration) (running bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped && !p.midLine {
		fmt.Fprintf(p.terminal, eraseLine+wrapOff+"%s (%v)"+wrapOn, escape.Line(p.status()),
			elapsed.Truncate(time.Second))
		p.shown = true
	}
	return !p.stopped
}

// follow takes the text from status, which is called on another goroutine.
func (p *progress) follow(status func() string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = status
}

func (p *progress) set(text string) { p.follow(func() string { return text }) }

// OnBrokerRead implements kgo.HookBrokerRead: the initial text is followed by the bytes fetched.
func (p *progress) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		p.received.Add(int64(bytes))
	}
}

func (p *progress) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.erase()
}

func (p *progress) erase() {
	if p.shown {
		fmt.Fprint(p.terminal, eraseLine)
		p.shown = false
	}
}

type progressWriter struct {
	progress *progress
	out      io.Writer
}

func (w progressWriter) Write(text []byte) (int, error) {
	w.progress.mu.Lock()
	defer w.progress.mu.Unlock()
	w.progress.erase()
	if len(text) > 0 {
		w.progress.midLine = text[len(text)-1] != '\n'
	}
	return w.out.Write(text)
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
