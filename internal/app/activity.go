package app

import (
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// reportedLogs reports appends to the storage workers, which do not poll idle partitions.
type reportedLogs struct {
	*partition.Manager
	activity *activity.Reporter
}

// Append reports every outcome: an append that failed may have landed.
func (l reportedLogs) Append(
	ref partition.Ref, b *batch.Batch, opt partition.AppendOptions, done func(partition.Appended, error),
) {
	l.Manager.Append(ref, b, opt, func(a partition.Appended, err error) {
		done(a, err)
		l.activity.Touch(ref)
	})
}

// WriteMarker reports markers, which let copying and compaction continue.
func (l reportedLogs) WriteMarker(
	ref partition.Ref, m partition.Marker, opt partition.AppendOptions, done func(error),
) {
	l.Manager.WriteMarker(ref, m, opt, func(err error) {
		done(err)
		l.activity.Touch(ref)
	})
}

// wakeWorker wakes the storage worker, as when Redis has refused a write.
func (p *parts) wakeWorker() {
	if p.worker != nil {
		p.worker.storage.Wake()
	}
}
