package rewrite

import "strconv"

const (
	// Bounds of a normal step of a rewrite: about two milliseconds of Redis's time.
	stepEntries = 256
	stepBytes   = 128 << 10
	// maxDoublings bounds how far steps grow while writers keep ahead of the rewrite.
	maxDoublings = 4
	// maxStalledSteps is the number of steps without progress after which the writers count as too fast.
	maxStalledSteps = 64
)

// pace sizes the steps of a rewrite. Steps of a fixed size would never reach the end of a stream that grows by more
// between any two of them.
type pace struct {
	left    int64 // entries that remained at the last progress; 0 before the first step
	stalled int   // steps since then
}

// limits returns the most entries and the most bytes of the next step, as script arguments.
func (p *pace) limits() (entries, bytes string) {
	doublings := min(p.stalled, maxDoublings)
	return strconv.Itoa(stepEntries << doublings), strconv.Itoa(stepBytes << doublings)
}

// record takes the number of entries that a step copied, and of those that remain. It counts as progress if the
// remainder has fallen by half a step.
func (p *pace) record(copied, left int64) {
	if p.left == 0 || left <= p.left-copied/2 {
		p.left, p.stalled = left, 0
	} else {
		p.stalled++
	}
}

// outpaced reports whether even the largest steps do not gain on the writers.
func (p *pace) outpaced() bool { return p.stalled >= maxStalledSteps }
