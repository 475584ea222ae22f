package life

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// keepHistory lets the table outlive the log, and then lets records expire, so that there is a history.
func (w *world) keepHistory(t *topic, r *rand.Rand) {
	w.ensureHistory(t)
	w.expire(t, r)
}

func (w *world) ensureHistory(t *topic) {
	w.ensureTiered(t)
	if t.compacted() {
		w.endCompaction(t)
	}

	w.alter(t, iceberg+"retention.ms=-1")
	t.history = true
}

func (w *world) dropHistoryValues(t *topic, r *rand.Rand) {
	w.ensureHistory(t)
	w.alter(t, iceberg+"history.values=drop")
	t.dropsValues = true
	w.expire(t, r)
}

func (w *world) endHistory(t *topic, r *rand.Rand) {
	if !t.history {
		w.keepHistory(t, r)
	}
	w.dropHistory(t)
}

// dropHistory deletes a topic's history, if it has one.
func (w *world) dropHistory(t *topic) {
	if !t.history {
		return
	}

	w.alter(t, iceberg+"retention.ms=-2", iceberg+"history.values=keep")
	t.history = false
	for _, p := range t.partitions {
		p.tableStart = p.logStart
	}
}

// allowDeletion adds delete to the policy of a topic that is only compacted.
func (w *world) allowDeletion(t *topic) {
	if t.policy == "compact" {
		t.policy = "compact,delete"
		w.alter(t, "cleanup.policy="+t.policy)
	}
}

// expire lowers retention.ms until a record has left the log, and then raises it again.
func (w *world) expire(t *topic, r *rand.Rand) {
	const minRetention = 3 * time.Second // no topic has a longer local retention
	const week = "604800000"

	w.ensureTiered(t) // only a table shows when the worker has seen the higher retention
	w.allowDeletion(t)
	w.pause()
	if t.compacted() {
		w.resumeWithout(t) // a record that is superseded first never expires
	}
	w.resume()

	index := r.IntN(len(t.partitions))
	last := t.recordAt(t.partitions[index], r.Float64())
	age := min(time.Since(last.sent), time.Since(t.created)) // the restore of a topic appends records again
	retention := max(age, minRetention)

	w.alter(t, "retention.ms="+strconv.FormatInt(retention.Milliseconds(), 10))
	w.awaitSetting(t, "retention.ms", strconv.FormatInt(retention.Milliseconds(), 10))
	w.await("the expiry in "+t.name, func() error {
		starts, err := w.listOffsets(t, w.admin.ListStartOffsets)
		if err == nil && starts[index] <= last.offset {
			return pending("partition %d starts at %d, and offset %d must expire", index, starts[index], last.offset)
		}
		return err
	})

	w.alter(t, "retention.ms="+week)
	w.awaitSetting(t, "retention.ms", week)
	cutoff := time.Now().Add(-retention)

	// A record is appended after it is sent, so one that was sent after the cutoff has never been old enough.
	w.pause()
	for _, p := range t.partitions {
		p.expendable = max(p.expendable, p.firstSentAfter(cutoff, w.logEnd(t, p)))
	}
	w.await("the starts of "+t.name, func() error { return w.adoptStarts(t) })
	w.resume()
}

// recordAt returns the record after a share of those that a log must have. Only such a record's expiry must move the
// log start. An empty log gives a new record that is below every start.
func (t *topic) recordAt(p *partition, share float64) record {
	kept := slices.DeleteFunc(t.expectLog(p), func(e expected) bool { return e.presence != required })
	if len(kept) == 0 {
		return record{offset: -1, sent: time.Now()}
	}

	offset := kept[int(share*float64(len(kept)))].offset
	return p.records[slices.IndexFunc(p.records, func(r record) bool { return r.offset == offset })]
}

// firstSentAfter returns the offset of the first record that was sent after a time, or else end.
func (p *partition) firstSentAfter(cutoff time.Time, end int64) int64 {
	for _, r := range p.records {
		if r.sent.After(cutoff) {
			return r.offset
		}
	}
	return end
}

// deleteRecords sends DeleteRecords with an offset in a partition's history or log, or at its end.
func (w *world) deleteRecords(t *topic, r *rand.Rand) {
	widened := t.policy == "compact"
	w.allowDeletion(t)

	index := r.IntN(len(t.partitions))
	p := t.partitions[index]
	share := min(1, 1.2*r.Float64())
	offset := p.tableStart + int64(share*float64(p.end()-p.tableStart))
	w.t.Logf("    DeleteRecords %s-%d below %d", t.name, index, offset)

	var offsets kadm.Offsets
	offsets.AddOffset(t.name, int32(index), offset, -1)
	w.await("DeleteRecords", func() error {
		responses, err := w.admin.DeleteRecords(w.t.Context(), offsets)
		if err == nil {
			err = responses.Error()
		}
		if widened && errors.Is(err, kerr.PolicyViolation) {
			return pending("the leader has yet to learn of the policy")
		}
		return kafkaError(err)
	})

	p.logStart = max(p.logStart, offset)
	p.tableStart = offset
	p.trimmed = offset
}
