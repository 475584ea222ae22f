package live

import "time"

// due is what a load has to show: the records that were readable when its first refresh read the logs.
//
// Later attempts of the load need no more than that. If each had to reach the logs' current ends, none would succeed
// on a busy topic, whose records are copied and leave Redis faster than a tail can be written. The copies reach the
// offsets that are due, however, and the table is then the answer.
type due struct {
	at   time.Time
	ends []int64 // by partition, the last stable offset
}

// end is 0 for a partition that was added later.
func (d *due) end(partition int) int64 {
	if partition >= len(d.ends) {
		return 0
	}
	return d.ends[partition]
}

// older returns the one that was read first. Either may be nil, for a load that has not read the logs yet.
func older(a, b *due) *due {
	if a == nil || (b != nil && b.at.Before(a.at)) {
		return b
	}
	return a
}

// dueNow returns the logs' last stable offsets, as this refresh has read them.
func (j *job) dueNow() *due {
	d := &due{at: j.now(), ends: make([]int64, len(j.logs))}
	for i := range j.logs {
		d.ends[i] = j.logs[i].stable
	}
	return d
}

// skipCopiedLogs skips a log if the table already has every record that the oldest waiting load needs from it. A log
// that the tail has begun is kept, or superseded rows would be hidden without their replacements.
func (j *job) skipCopiedLogs() {
	if j.oldest == nil {
		return
	}

	for i := range j.logs {
		log := &j.logs[i]
		copied := j.base.Ends[log.number] >= j.oldest.end(i)
		if copied && !j.tail.parts[i].begun && log.from < log.stable {
			log.end = log.from
			j.skipped[i] = log.from
			j.midCommit = j.midCommit || log.status.Transactional // The other logs go on beyond this one's end.
		}
	}
}

// shows reports whether the view of a successful refresh has all that is due to a load.
func (r *refresh) shows(d *due) bool {
	for partition, end := range r.skipped {
		if end < d.end(partition) {
			return false
		}
	}
	return true
}
