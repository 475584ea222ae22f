package redisio

import (
	"io"
	"sync/atomic"
	"time"
)

// stepBytes is the progress for which a large request or reply gets its whole timeout again. A large record on a slow
// link would otherwise time out at every attempt.
const stepBytes = 2 << 20

// progress follows the requests or the replies of a connection, one at a time.
type progress struct {
	bytes    int                       // of the current transfer, since its last step
	lastStep atomic.Pointer[time.Time] // nil before the first
	onStep   func()                    // may be nil
}

// begin starts a transfer. Small ones do not add up to a step.
func (p *progress) begin() { p.bytes = 0 }

func (p *progress) add(bytes int) {
	p.bytes += bytes
	if p.bytes < stepBytes {
		return
	}

	p.bytes = 0
	p.lastStep.Store(new(time.Now()))
	if p.onStep != nil {
		p.onStep()
	}
}

// steppedWithin is the only method that other goroutines may call.
func (p *progress) steppedWithin(d time.Duration) bool {
	at := p.lastStep.Load()
	return at != nil && time.Since(*at) < d
}

// progressReader counts the bytes of replies.
type progressReader struct {
	src      io.Reader
	progress *progress
}

func (r progressReader) Read(b []byte) (int, error) {
	n, err := r.src.Read(b)
	r.progress.add(n)
	return n, err
}
