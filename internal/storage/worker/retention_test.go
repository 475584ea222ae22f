package worker

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

func TestOpenSegmentIsTrimmedExactlyToRetention(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5)})
	p.Add(1234, 6*hour, 10)
	p.Add(777, 4*hour, 10)
	r.Tick()
	p.Expect(1234, 1234)
	if r.Seen.Trimmed != 1234 || r.Seen.Freed <= 0 {
		t.Errorf("%d records trimmed, %d bytes freed", r.Seen.Trimmed, r.Seen.Freed)
	}
}

func TestAllRecordsCanExpire(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5)})
	p.Add(500, 6*hour, 10)
	r.Tick()
	p.Expect(500, -1)
	p.Add(3, 0, 10)
	r.Tick()
	p.Expect(500, 500)
}

func TestExpiredSegmentsAreDroppedWholeAndTheLogStartMovesInTheNext(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5)})
	for _, ages := range [][2]int{{9, 8}, {7, 6}, {6, 4}, {3, 2}} {
		p.Add(10, time.Duration(ages[0])*hour, 10)
		p.Add(10, time.Duration(ages[1])*hour, 10)
		p.Seal()
	}
	p.Add(10, 0, 10)
	r.Tick()
	p.Expect(50, 40, 60, 80) // segment 2 stays whole, and the log starts inside it
	if r.Seen.Dropped != 2 {
		t.Errorf("%d segments dropped, want 2", r.Seen.Dropped)
	}
	if n, _ := toInt(r.Do("EXISTS", p.Keys.Segment(0), p.Keys.Segment(1))); n != 0 {
		t.Errorf("%d streams of dropped segments are left", n)
	}
}

func TestCompactedTopicsKeepTheirRecords(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{
		"retention.ms": workertest.Hours(5), "retention.bytes": "1", "cleanup.policy": "compact",
	})
	both := r.Create("both", map[string]string{"retention.ms": workertest.Hours(5), "cleanup.policy": "compact,delete"})
	forever := r.Create("forever", map[string]string{"retention.ms": "-1"})
	for _, p := range []*workertest.Part{p, both, forever} {
		p.Add(100, 6*hour, 10)
		p.Add(100, 0, 10)
	}
	r.Tick()
	p.Expect(0, 0)
	both.Expect(100, 100)
	forever.Expect(0, 0)
}

func TestRetentionBytesDropsSegmentsWhileTheRestReachesTheLimit(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.bytes": "2000000"})
	for range 5 {
		p.Add(1000, 0, 1000)
		p.Seal()
	}
	p.Add(10, 0, 10)
	r.Tick()
	p.Expect(3000, 3000, 4000, 5000) // two segments of 1.1 MB and the open one
}

func TestRetentionBytesTrimsAnUnsegmentedStreamToTheSize(t *testing.T) {
	for name, sizes := range map[string][2]int{"growing records": {100, 1000}, "shrinking records": {1000, 100}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			p := r.Create("t", map[string]string{"retention.bytes": "2000000", "segment.bytes": "-1"})
			p.Add(4000, 0, sizes[0])
			p.Add(4000, 0, sizes[1])
			r.Tick()
			if got := p.MemoryUsed(); got < 2_000_000 || got > 2_030_000 {
				t.Errorf("%d bytes are left of 5 million, want 2 million", got)
			}
			v := p.Status()
			p.Expect(v.LogStart, v.LogStart)
			before := v.LogStart
			r.Tick()
			if after := p.Status().LogStart; after != before {
				t.Errorf("the log start moved from %d to %d although nothing was written", before, after)
			}
		})
	}
}

func TestRetentionBytesKeepsItsSizeOfAHugeSegmentWhoseRecordsShrink(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.bytes": "4000000", "segment.bytes": "1048576"})
	p.Add(100, 0, 50_000)
	p.Add(20_000, 0, 100)
	p.Seal()
	r.Tick()
	if got := p.MemoryUsed(); got < 4_000_000 || got > 4_100_000 {
		t.Errorf("%d bytes are left of 8 million, want 4 million", got)
	}
	if start := p.Status().LogStart; start == 0 || start >= 100 {
		t.Errorf("the log starts at %d, want it among the large records", start)
	}
}

func TestDeleteRecordsStartDropsSegmentsAndTrims(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", nil)
	p.Add(10, 0, 10)
	p.Seal()
	p.Add(10, 0, 10)
	p.Seal()
	p.Add(10, 0, 10)
	r.Do("HSET", p.Keys.Segments, "start", "15")
	r.Tick()
	p.Expect(15, 10, 20)
	r.Do("HSET", p.Keys.Segments, "start", "25")
	r.Tick()
	p.Expect(25, 25)
}

func TestHeadOfAnAdoptedStreamIsTrimmedInTheSealedSegmentToo(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5), "segment.bytes": "1048576"})
	p.Add(5000, 6*hour, 1000)
	p.Add(2000, hour, 1000)
	p.Seal()
	p.Add(10, 0, 10)
	r.Tick()
	p.Expect(5000, 5000, 7000)
	seg := p.Status().Segments[0]
	if seg.Base != 5000 || seg.Last != 6999 || seg.Bytes < 2_000_000 || seg.Bytes > 2_500_000 {
		t.Errorf("the registry says %+v", seg)
	}
}

func TestManuallyTrimmedStreamsAreTolerated(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5)})
	p.Add(100, 6*hour, 10)
	p.Add(100, 0, 10)
	r.Do("XTRIM", p.Keys.Stream, "MAXLEN", "20")
	r.Tick()
	p.Expect(0, 180)
	r.Do("XTRIM", p.Keys.Stream, "MAXLEN", "0")
	r.Tick()
	p.Expect(0, -1)
}

// A command frees no more than 2,000 entries, or about 2 MB of large ones: Redis does nothing else meanwhile.
func TestEachTrimCommandIsBounded(t *testing.T) {
	for _, bytes := range []int{10, 1000, 100_000} {
		t.Run(fmt.Sprint(bytes), func(t *testing.T) {
			r := newRig(t)
			p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5), "segment.bytes": "-1"})
			p.Add(min(400_000, 100<<20/bytes), 6*hour, bytes)
			p.Add(10, 0, bytes)
			start := p.Next - 10
			r.Do("CONFIG", "SET", "slowlog-max-len", "100000")
			r.Do("CONFIG", "SET", "slowlog-log-slower-than", "0") // logs every command, including those in scripts
			for p.Status().LogStart < start || p.Status().First.Seq < uint64(start) {
				r.Tick()
			}
			p.Expect(start, start)
			var trims [][]string
			for _, words := range commands(t, r) {
				if words[0] == "XTRIM" {
					trims = append(trims, words)
				}
			}
			maxEntries := min(2000, 2<<20/bytes)
			for i, words := range trims {
				limit, err := strconv.Atoi(words[len(words)-1])
				if rest := i == len(trims)-1 && !slices.Contains(words, "LIMIT"); !rest &&
					(err != nil || limit > maxEntries) {
					t.Errorf("%v trims more than %d entries", words, maxEntries)
				}
			}
			if least := int(start) / maxEntries; len(trims) < least {
				t.Errorf("%d commands trimmed %d entries", len(trims), start)
			}
		})
	}
}

// commands returns the commands in Redis's slow log, oldest first.
func commands(t *testing.T, r *rig) (list [][]string) {
	t.Helper()
	m := r.Do("SLOWLOG", "GET", "100000")
	entries, err := m.ToArray()
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range slices.Backward(entries) {
		fields, err := e.ToArray()
		if err != nil {
			t.Fatal(err)
		}
		words, err := fields[3].AsStrSlice()
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, words)
	}
	return list
}

func TestIdleSegmentsAreSealedByAge(t *testing.T) {
	r := newRig(t)
	p := r.Create("old", map[string]string{"segment.ms": workertest.Hours(2)})
	p.Add(10, 3*hour, 10)
	young := r.Create("young", map[string]string{"segment.ms": workertest.Hours(2)})
	young.Add(10, hour, 10)
	empty := r.Create("empty", map[string]string{"segment.ms": workertest.Hours(2)})
	one := r.Create("one", map[string]string{"segment.bytes": "-1"})
	one.Add(10, 30*24*hour, 10)
	one.Topic.Config.RetentionMs = -1
	r.Tick()
	p.Expect(0, 0, -1)
	young.Expect(0, 0)
	empty.Expect(0, -1)
	one.Expect(0, 0)
	if r.Seen.Sealed != 1 {
		t.Errorf("%d segments were sealed, want 1", r.Seen.Sealed)
	}
	r.Tick()
	p.Expect(0, 0, -1)
}

func TestSegmentsWhoseOwnerDoesNotRollAreSealedBySize(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"segment.bytes": "1048576"})
	p.Add(1200, 0, 1000)
	r.Tick()
	p.Expect(0, 0, -1)
	if seg := p.Status().Segments[0]; seg.Last != 1199 || seg.Bytes < 1<<20 {
		t.Errorf("segment %+v", seg)
	}
	p.Add(500, 0, 1000)
	r.Tick()
	p.Expect(0, 0, 1200)
}

func TestUnsegmentedStreamIsAdoptedWhenItsTopicGetsSegments(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"segment.bytes": "-1"})
	p.Add(5000, 0, 1000)
	r.Tick()
	p.Expect(0, 0)
	p.Topic.Config = r.Schema.Effective("t", map[string]string{"segment.bytes": "1048576"})
	r.Tick()
	p.Expect(0, 0, -1)
}

// The log starts in a gap at the end of a large sealed stream. There is nothing to trim, and the other steps must still
// run.
func TestEmptyTrimDoesNotBlockLaterSteps(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": workertest.Hours(5), "segment.bytes": "1048576"})
	p.Add(5000, 9*hour, 1000)
	p.Seal()
	p.Do("XTRIM", p.Keys.Segment(0), "MAXLEN", "0")
	p.Add(10, 6*hour, 10)
	p.Add(10, 0, 10)
	r.Do("HSET", p.Keys.Segments, "start", "4995", "s:0",
		fmt.Sprintf("sealed 0 4999 1 %d 1 5500000", p.Now()-9*hour.Milliseconds()))
	r.Tick()
	p.Expect(5010, 5010)
}

// A worker that died during a rewrite leaves a copy as large as the stream. No pass resumes it once the topic is no
// longer compacted.
func TestUnfinishedRewriteIsRemoved(t *testing.T) {
	r := newRig(t)
	p := r.Create("t", map[string]string{"retention.ms": "-1"})
	p.Add(10, 0, 10)
	r.Do("XADD", p.Keys.Rewrite, "1-1", "value", "v")
	r.Do("HSET", p.Keys.Segments, "holes:0", "40", "dense:0", "10 1")
	r.Tick()
	if n, _ := toInt(r.Do("EXISTS", p.Keys.Rewrite)); n != 0 {
		t.Error("the copy is left")
	}
	p.Expect(0, 0)
}
