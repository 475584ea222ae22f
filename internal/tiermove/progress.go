package tiermove

import "sync"

// Status is what a Mover is doing. The totals are 0 unless it copies.
type Status struct {
	Activity          string
	Files, TotalFiles int64
	Bytes, TotalBytes int64
}

// Progress counts a Mover's work. It is safe for concurrent use.
type Progress struct {
	mu     sync.Mutex
	status Status
	totals Result
}

// Status returns the current status.
func (p *Progress) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

func (p *Progress) begin(activity string, files, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = Status{Activity: activity, TotalFiles: files, TotalBytes: bytes}
}

func (p *Progress) advance(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status.Files++
	p.status.Bytes += bytes
}

func (p *Progress) wrote(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.totals.CopiedBytes += bytes
}

// finish records what the target has after a pass.
func (p *Progress) finish(done *plan) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.totals = Result{Tables: done.tables, CopiedBytes: p.totals.CopiedBytes}
	for _, f := range done.files {
		if f.copied {
			p.totals.Files++
			p.totals.Bytes += f.size
		}
	}
}

func (p *Progress) result() Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.totals
}
