package migrate

import "time"

// Progress is the progress of one run.
type Progress struct {
	Records int64 `json:"records"` // copied by this run
	Bytes   int64 `json:"bytes"`
	Behind  int64 `json:"behind"` // offsets of the source that are still to be copied
}

// Same reports whether nothing has changed since an earlier report.
func (p Progress) Same(earlier Progress) bool { return p == earlier }

// Reporter limits how often a run reports its progress. P is Progress, or an engine's extension of it.
type Reporter[P interface{ Same(P) bool }] struct {
	Measure    func() P
	OnProgress func(P)       // may be nil
	Every      time.Duration // minimum time between two reports of Tick

	Last   P         // the last measurement
	LastAt time.Time // its time; if it is zero, the next measurement is reported at once, changed or not
}

// Tick calls Flush if the last measurement is old enough.
func (r *Reporter[P]) Tick() {
	if time.Since(r.LastAt) >= r.Every {
		r.Flush()
	}
}

// Flush measures the progress, and reports it if it has changed.
func (r *Reporter[P]) Flush() {
	if r.OnProgress == nil {
		return
	}

	progress := r.Measure()
	if r.LastAt.IsZero() || !progress.Same(r.Last) {
		r.OnProgress(progress)
	}
	r.Last = progress
	r.LastAt = time.Now()
}
