package copying

import (
	"math"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// This file divides a round among workers, and joins their files. It makes no requests.

const (
	// recordWork is the work of a record apart from its bytes, counted in bytes. It makes up for compressed batches.
	recordWork = 64
	// guessedRecordBytes stands in for the size of a segment that was not measured.
	guessedRecordBytes = 256
	// maxPartitionWork bounds a partition's part of a divided round. A piece that another continues cannot stop early.
	maxPartitionWork = 1 << 30
	// slackShare: a worker's share may be off by an eighth, if that saves cutting a partition.
	slackShare = 8
	// Only a busy round is divided. Work is counted in the smallest share that is worth giving to a helper. A round is
	// busy if its records arrived at a rate of one such share per busyPeriod, or if it has backlogShares of them.
	busyPeriod    = 2 * time.Second
	backlogShares = 32
)

// piece is a range of a partition's offsets that one worker copies in a round.
type piece struct {
	target    *tick.Target
	plan      copyPlan
	helper    string // empty for the owner
	continued bool   // another piece begins at its end

	files []copied
	err   error
}

// reached returns the offset up to which the piece is copied.
func (p *piece) reached() int64 {
	if n := len(p.files); n > 0 {
		return p.files[n-1].End
	}
	return p.plan.from
}

// rest returns the plan of what is not yet copied. There must be some.
func (p *piece) rest() copyPlan {
	if len(p.files) == 0 {
		return p.plan
	}
	return p.plan.slice(p.reached(), p.plan.end())
}

// slice returns the plan of the offsets [from, end), with sizes in proportion.
func (p *copyPlan) slice(from, end int64) copyPlan {
	part := copyPlan{from: from}
	for _, seg := range p.segments {
		if seg.Last < from {
			continue
		}
		offsets := seg.Last - seg.Base + 1
		seg.Last = min(seg.Last, end-1)
		seg.Base = min(max(seg.Base, from), seg.Last) // the end may be in a gap before the segment
		if seg.Bytes > 0 {
			seg.Bytes = int64(float64(seg.Bytes) * float64(seg.Last-seg.Base+1) / float64(offsets))
		}
		part.segments = append(part.segments, seg)
		if seg.Last == end-1 {
			break
		}
	}
	return part
}

// bytes returns the size of the plan's segments in Redis, or -1 if it is unknown.
func (p *copyPlan) bytes() (sum int64) {
	for _, seg := range p.segments {
		if seg.Bytes < 0 {
			return -1
		}
		sum += seg.Bytes
	}
	return sum
}

// segmentWork estimates the work of copying a segment, in bytes.
func segmentWork(seg redisstream.Segment) float64 {
	offsets := float64(seg.Last - seg.Base + 1)
	if seg.Bytes < 0 {
		return offsets * (guessedRecordBytes + recordWork)
	}
	records := min(offsets, float64(seg.Bytes)) // a mirror's offsets may have large gaps
	return float64(seg.Bytes) + records*recordWork
}

func (p *copyPlan) work() (sum float64) {
	for _, seg := range p.segments {
		sum += segmentWork(seg)
	}
	return sum
}

// offsetAfter returns the offset that a copy has reached after some work, or the plan's end.
func (p *copyPlan) offsetAfter(work float64) int64 {
	for _, seg := range p.segments {
		all := segmentWork(seg)
		if work < all {
			return seg.Base + int64(math.Round(work/all*float64(seg.Last-seg.Base+1)))
		}
		work -= all
	}
	return p.end()
}

// workersWorth returns how many workers the whole partitions of a round are worth. That is 1 for a lightly loaded topic.
func workersWorth(wholes []*piece, minShare int64) int {
	var work float64
	first, last := uint64(math.MaxUint64), uint64(0)
	for _, p := range wholes {
		plan := p.plan.slice(p.plan.from, p.plan.end())
		work += plan.work()
		first = min(first, plan.segments[0].FirstMs)
		last = max(last, plan.segments[len(plan.segments)-1].LastMs)
	}
	shares := work / float64(minShare)
	periods := (float64(last) - float64(first)) / float64(busyPeriod.Milliseconds())
	if shares < periods && shares < backlogShares {
		return 1
	}
	return int(max(1, min(shares, math.MaxInt32)))
}

// divide lays whole partitions end to end, and cuts that line into equal shares: the owner's, and one for each helper.
// It thus cuts at most one partition for each helper.
func divide(wholes []*piece, helpers []string) (pieces []*piece) {
	workers := slices.Concat([]string{""}, helpers)
	plans := make([]copyPlan, len(wholes))
	var total float64
	for i, p := range wholes {
		plan := p.plan.slice(p.plan.from, p.plan.end())
		plans[i] = plan.slice(plan.from, max(plan.from+1, plan.offsetAfter(maxPartitionWork)))
		total += plans[i].work()
	}
	share := total / float64(len(workers))
	slack := share / slackShare
	worker, position := 0, 0.0
	for i, plan := range plans {
		from, start := plan.from, position
		position += plan.work()
		for ; worker < len(helpers) && float64(worker+1)*share < position-slack; worker++ {
			before := float64(worker+1)*share - start
			cut := plan.offsetAfter(before)
			if before > slack && cut > from && cut < plan.end() {
				pieces = append(pieces, &piece{
					target: wholes[i].target, plan: plan.slice(from, cut), helper: workers[worker], continued: true,
				})
				from = cut
			}
		}
		last := plan.slice(from, plan.end())
		pieces = append(pieces, &piece{target: wholes[i].target, plan: last, helper: workers[worker]})
	}
	return pieces
}

// join returns the files of one partition's pieces, as far as they follow each other without a gap. The others are
// orphans.
func join(pieces []*piece) (files []copied) {
	for _, p := range pieces {
		for _, f := range p.files {
			files = appendFile(files, f)
		}

		// The table records one end offset per partition, and Redis may drop what lies below it. Committing a file
		// beyond a gap would therefore lose the records in the gap.
		if p.reached() < p.plan.end() {
			break
		}
	}
	return files
}

// appendFile adds a partition's next file. An entry without rows stays only if it is the partition's only one.
func appendFile(files []copied, next copied) []copied {
	if len(files) == 0 {
		return append(files, next)
	}
	last := &files[len(files)-1]
	switch {
	case next.Empty():
		last.End = next.End
		last.Transactional = last.Transactional || next.Transactional
	case last.Empty():
		next.Transactional = next.Transactional || last.Transactional
		*last = next
	default:
		files = append(files, next)
	}
	return files
}
