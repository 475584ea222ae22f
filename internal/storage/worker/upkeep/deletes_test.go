package upkeep_test

import (
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func without(offsets []int64, removed int64) []int64 {
	return slices.DeleteFunc(offsets, func(offset int64) bool { return offset == removed })
}

func TestAnEnginesDeleteDropsTheLocalCopies(t *testing.T) {
	t.Parallel()
	for name, erase := range map[string]func(*rig){
		"copy-on-write": func(r *rig) { r.rewrite(without(span(0, 300), 150)) },
		"merge-on-read": func(r *rig) {
			files, _ := r.Files(r.part)
			r.deletePosition(files[1], 50)
		},
		"whole file": func(r *rig) { r.rewrite(span(0, 100), span(200, 300)) },
		"hidden by a rewrite, expiry and a handover": func(r *rig) {
			r.rewrite(without(span(0, 300), 199))
			r.rewrite(span(0, 199), span(200, 300))
			r.expireHistory()
			r.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, nil)
			r.copySegments(3, 100)
			erase(r)
			r.ticks(1)
			r.part.ExpectOffsets(0, 200, 300)
			r.ticks(1)
			r.part.Expect(0, 200, -1)
			if s, _ := r.files(); s.Unchecked() || s.Erased[0] != 200 {
				t.Errorf("unchecked: %t, erased below %v", s.Unchecked(), s.Erased)
			}
		})
	}
}

func TestRewritesTrimsAndExpiryKeepTheLocalCopies(t *testing.T) {
	t.Parallel()
	r := newRig(t, nil)
	r.settings.Snapshots.MaxCount = 1
	r.copySegments(3, 100)
	for _, start := range []int64{5, 10} {
		r.deleteRecords(r.part, start)
		r.ticks(1)
	}
	if s, _ := r.files(); s.Unchecked() {
		t.Error("korvet's own commits count as an engine's after their snapshots expired")
	}
	r.rewrite(span(10, 300))
	r.rewrite(span(10, 50), span(50, 300))
	r.expireHistory()
	r.restart()
	r.ticks(2)
	r.part.ExpectOffsets(10, 10, 300)
	if s, _ := r.files(); s.Unchecked() {
		t.Error("the rewrite stays unchecked")
	}
}

func TestMarkersAndAbortedRecordsAreNotTakenForDeletedRows(t *testing.T) {
	t.Parallel()
	for _, layout := range []record.Layout{record.RecordLayout, record.BatchLayout} {
		r := newRig(t, nil)
		l := r.part.Lead(layout)
		claim := redisstream.Claim{TopicID: r.part.Status().TopicID}
		for range 3 {
			l.Send(1, "a=1", "b=2")
			l.Send(2, "c=3")
			l.Abort(2)
			l.Commit(1)
			if _, _, err := r.LocalStore.Roll(t.Context(), r.part.Keys, claim, r.part.Status().Open); err != nil {
				t.Fatal(err)
			}
		}
		r.ticks(2)
		rows := []int64{0, 1, 5, 6, 10, 11}
		r.rewrite(rows)
		r.ticks(2)
		r.part.ExpectOffsets(0, 0, 15)
		r.rewrite(without(rows, 6))
		r.ticks(2)
		r.part.ExpectOffsets(0, 10, 15)
	}
}

func TestAPartlyCopiedSegmentIsNotServedAndLeavesOnceCopied(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"remote.log.copy.disable": "true"})
	r.part.AddSealed(100, time.Minute, 10)
	if err := r.Table(r.part).Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.appendRows(span(0, 60))
	r.rewrite(without(span(0, 60), 7))
	r.ticks(2)
	r.part.ExpectOffsets(0, 60, 60)
	r.part.Expect(0, 0, -1)

	r.Do("HDEL", r.part.Keys.Segments, "local") // a failover
	r.ticks(1)
	r.part.ExpectOffsets(0, 60, 60)

	r.part.Topic.Config.RemoteCopyDisable = false
	r.ticks(2)
	r.part.Expect(0, -1)
	if files, _ := r.Files(r.part); !slices.Equal(r.offsets(files), without(span(0, 100), 7)) {
		t.Errorf("the table has %v", r.offsets(files))
	}
}
