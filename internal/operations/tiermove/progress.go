package tiermove

import "sync"

// Status is what a move, a backup or a restore is doing. The totals are 0 unless it copies.
type Status struct {
	Activity          string
	Files, TotalFiles int64
	Bytes, TotalBytes int64
}

// Progress counts their work. It is safe for concurrent use.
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

// Begin starts an activity.
func (p *Progress) Begin(activity string, files, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = Status{Activity: activity, TotalFiles: files, TotalBytes: bytes}
}

// Expect adds to the totals of the current activity.
func (p *Progress) Expect(files, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status.TotalFiles += files
	p.status.TotalBytes += bytes
}

// Advance counts finished work.
func (p *Progress) Advance(files, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status.Files += files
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
