package lookup

import (
	"context"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
)

func TestOnlyCommittedRecordsAreFound(t *testing.T) {
	for name, layout := range map[string]record.Layout{"record": record.RecordLayout, "batch": record.BatchLayout} {
		t.Run(name, func(t *testing.T) {
			withAndWithoutIndex(t, func(r *rig) {
				p := r.topic(1)[0]
				leader := p.Lead(layout)
				leader.Send(1, "a=1", "b=1")
				leader.Commit(1)
				leader.Send(1, "a=aborted unseen")
				leader.Abort(1)
				r.expect("a=1", "b=1")

				// Producer 2 holds back the last stable offset from here on.
				leader.Send(2, "a=late", "c=late")
				leader.Send(1, "b=2")
				r.expect("a=1", "b=1", "c")
				leader.Commit(1)
				r.expect("a=1", "b=2", "c")

				leader.Send(1, "b=aborted", "d=aborted")
				r.expect("b=2", "d")
				leader.Abort(1)
				leader.Send(1, "c=3")
				leader.Commit(1)
				leader.Send(1, "c=aborted")
				leader.Abort(1)
				r.expect("a=1", "b=2", "c=3", "d")

				// The order of offsets decides, as it does for compaction, and not that of commits.
				leader.Commit(2)
				r.expect("a=late", "b=2", "c=3", "d")
				r.copyAll(p)
				r.expect("a=late", "b=2", "c=3", "d")
			})
		})
	}
}

func TestADecidedCommitIsAwaited(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		r.finder.Committing = func(context.Context) (map[int64]bool, error) { return map[int64]bool{1: true}, nil }
		leader := r.topic(1)[0].Lead(record.BatchLayout)
		leader.Send(3, "a=1", "b=1", "c=1")
		leader.Commit(3)
		leader.Send(1, "a=2")
		leader.Send(2, "b=2")

		r.expectRefusal("a", "a committed transaction has yet to reach the partition")
		r.expect("b=1", "c=1")
		first := r.view()

		// The producer's next transaction is committing too, but it began after the look-up.
		leader.Commit(1)
		leader.Send(1, "a=3")
		records, err := r.finder.search(r.Context(), r.view(), first, asBytes([]string{"a"}))
		if err != nil || string(records[0].Value) != "2" {
			r.Fatalf("got %+v and %v", records, err)
		}
	})
}

func TestATransactionWhoseMarkerIsGoneIsReadAgain(t *testing.T) {
	withAndWithoutIndex(t, func(r *rig) {
		p := r.topic(1, "remote.storage.enable=false")[0]
		leader := p.Lead(record.RecordLayout)
		leader.Send(1, "a=1")
		r.expect("a")

		leader.Commit(1)
		marker := p.Status().Last
		leader.Send(1, "b=1")
		leader.Commit(1)
		last := p.Status().Last
		leader.Send(2, "c=1")
		leader.Commit(2)
		r.Do("XDEL", p.Keys.Stream, marker.String(), last.String())
		r.expect("a=1", "b=1", "c=1")
	})
}
