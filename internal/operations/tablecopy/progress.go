package tablecopy

import "sync"

// Status is what a move, a backup or a restore is doing. The totals are 0 unless it copies.
type Status struct {
	Activity          string
	Files, TotalFiles int64
	Bytes, TotalBytes int64
}

// Progress counts the work of one move, backup or restore. It is safe for concurrent use.
type Progress struct {
	mu      sync.Mutex
	status  Status
	written int64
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

// Wrote counts bytes that were written to a target, unlike those that were only compared.
func (p *Progress) Wrote(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written += bytes
}

// Written returns the sum of Wrote over all activities.
func (p *Progress) Written() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.written
}
