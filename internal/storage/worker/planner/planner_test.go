package planner

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

const (
	mib    = 1 << 20
	nowMs  = 1_700_000_000_000
	minute = time.Minute
)

// part describes a tiered partition. Sizes are in MiB, and each sealed segment has ten offsets.
type part struct {
	topic      byte
	open       int64
	age        time.Duration // of the open segment
	references bool
	sealed     []sealed
	copiedTo   int64 // the tiered end, and the last stable offset if it lies in a segment
	unverified bool
	config     func(*topicconfig.Effective)
}

type sealed struct {
	size int64
	age  time.Duration
}

func ago(d time.Duration) uint64 { return uint64(nowMs - d.Milliseconds()) }

func (d part) build() Partition {
	c := &topicconfig.Effective{RemoteStorage: true, Segmented: true, SegmentMs: -1, SegmentBytes: -1}
	if d.config != nil {
		d.config(c)
	}
	t := &tick.Target{Config: c, Verified: !d.unverified}
	t.Ref.ID[0] = d.topic
	t.Status.Now = nowMs
	t.Status.TieredEnd = d.copiedTo
	t.Status.LastSeq = uint64(d.copiedTo - 1) // without transactions, the log's end is its last stable offset
	if d.open > 0 {
		t.Status.Length = 1
		t.Status.First.Ms = ago(d.age)
	}
	if d.references {
		t.Status.Referenced = 1
	}
	p := Partition{Target: t, OpenBytes: d.open * mib, SealedBytes: map[int64]int64{}}
	for i, s := range d.sealed {
		number := int64(i)
		t.Status.Segments = append(t.Status.Segments, redisstream.Segment{
			Number: number, Base: 10 * number, Last: 10*number + 9, FirstMs: ago(s.age), LastMs: ago(s.age),
			Referenced: t.Status.Referenced,
		})
		p.SealedBytes[number] = s.size * mib
	}
	return p
}

func describe(plan Plan) string {
	names := map[Reason]string{
		MemoryPressure: "memory", InlineShare: "inline", References: "references", SegmentLimit: "limit", TargetLag: "lag",
	}
	var steps []string
	for _, d := range plan.Drops {
		what := fmt.Sprint(len(d.Segments))
		if d.HeadOnly {
			what = "the head"
		}
		steps = append(steps, fmt.Sprintf("drop %s of %d for %s", what, d.Partition, names[d.Reason]))
	}
	for _, s := range plan.Seals {
		steps = append(steps, fmt.Sprintf("seal %d for %s", s.Partition, names[s.Reason]))
	}
	if plan.Backlog {
		steps = append(steps, "backlog")
	}
	return strings.Join(steps, ", ")
}

// scenario is a shard of 1,000 MiB with a high-water mark of 60 %, an inline share of 200 MiB and ticks every minute.
type scenario struct {
	used    int64 // MiB
	buckets int   // 0 means all
	parts   []part
	want    string
}

func check(t *testing.T, reasons Reason, scenarios map[string]scenario) {
	t.Helper()
	for name, s := range scenarios {
		in := Input{
			Settings: Settings{Tick: minute, HighWater: 60, InlineBytes: 200 * mib}, Reasons: reasons,
			Memory: pressure.Usage{Used: s.used * mib, Limit: 1000 * mib}, Buckets: cmp.Or(s.buckets, topicbucket.Count),
		}
		for _, p := range s.parts {
			in.Partitions = append(in.Partitions, p.build())
		}
		plan := Make(in)
		if got := describe(plan); got != s.want || plan.Idle() != (s.want == "") {
			t.Errorf("%s: %q, idle %t; want %q", name, got, plan.Idle(), s.want)
		}
		if again := describe(Make(in)); again != describe(plan) {
			t.Errorf("%s: the same input then gives %q", name, again)
		}
	}
}

func notCopied(c *topicconfig.Effective) { c.RemoteCopyDisable = true }

func segmentTime(d time.Duration) func(*topicconfig.Effective) {
	return func(c *topicconfig.Effective) { c.SegmentMs = d.Milliseconds() }
}

func targetLag(d time.Duration) func(*topicconfig.Effective) {
	return func(c *topicconfig.Effective) { c.RemoteTargetLagMs = d.Milliseconds() }
}

func TestMemoryPressureDropsTheOldestCopiesDownToTheMark(t *testing.T) {
	older := part{sealed: []sealed{{50, 9 * minute}, {50, 5 * minute}}, copiedTo: 20}
	newer := part{sealed: []sealed{{50, 7 * minute}, {50, minute}}, copiedTo: 20}
	half := part{sealed: older.sealed, copiedTo: 10}
	head := part{sealed: older.sealed, copiedTo: 4}
	check(t, MemoryPressure, map[string]scenario{
		"at the mark":        {used: 600, parts: []part{newer, older}},
		"one is enough":      {used: 650, parts: []part{newer, older}, want: "drop 1 of 1 for memory"},
		"across partitions":  {used: 701, parts: []part{newer, older}, want: "drop 1 of 0 for memory, drop 2 of 1 for memory"},
		"only what's copied": {used: 800, parts: []part{half}, want: "drop 1 of 0 for memory, backlog"},
		"not verified": {
			used: 800, parts: []part{{sealed: older.sealed, copiedTo: 20, unverified: true}}, want: "backlog",
		},
		"copying is off":        {used: 800, parts: []part{{sealed: older.sealed, config: notCopied}}},
		"up to a transaction":   {used: 601, parts: []part{head}, want: "drop the head of 0 for memory, backlog"},
		"a head below the mark": {used: 600, parts: []part{head}, want: "backlog"},
	})
}

func TestMemoryPressureSealsTheLargestOpenSegments(t *testing.T) {
	// With 700 MiB used, 200 are free below the ceiling. 100 MiB are a third of those and themselves.
	check(t, MemoryPressure, map[string]scenario{
		"below a third":         {used: 700, parts: []part{{open: 99}}},
		"a third":               {used: 700, parts: []part{{open: 100}}, want: "seal 0 for memory"},
		"the smallest stay":     {used: 700, parts: []part{{open: 10}, {open: 75}, {open: 15}}, want: "seal 1 for memory"},
		"at most a quarter":     {used: 700, parts: []part{{open: 26}, {open: 74}}, want: "seal 0 for memory, seal 1 for memory"},
		"beside another worker": {used: 700, buckets: topicbucket.Count / 2, parts: []part{{open: 50}}, want: "seal 0 for memory"},
		"copying is off":        {used: 700, parts: []part{{open: 500, config: notCopied}}},
		"full, but too little":  {used: 905, parts: []part{{open: 3}}},
		"full and pinned": {
			used: 905, parts: []part{{open: 4}, {sealed: []sealed{{800, minute}}}}, want: "seal 0 for memory, backlog",
		},
	})
}

func TestNothingIsPlannedForMemoryWithoutALimit(t *testing.T) {
	p := part{open: 100, sealed: []sealed{{50, minute}, {50, minute}}, copiedTo: 10}.build()
	in := Input{Reasons: MemoryPressure, Partitions: []Partition{p}, Memory: pressure.Usage{Used: 200 * mib}}
	if plan := Make(in); !plan.Idle() {
		t.Error(describe(plan))
	}
}

func TestInlineBatchesAreSealedAtAQuarterOfTheirShare(t *testing.T) {
	inline := func(open int64) part { return part{open: open, references: true} }
	waiting := func(size int64) part { return part{references: true, sealed: []sealed{{size, minute}}} }
	check(t, InlineShare, map[string]scenario{
		"a quarter":             {parts: []part{inline(50)}},
		"above it":              {parts: []part{inline(5), inline(46)}, want: "seal 1 for inline"},
		"beside another worker": {buckets: topicbucket.Count / 2, parts: []part{inline(26)}, want: "seal 0 for inline"},
		"plain records":         {parts: []part{{open: 100}}},
		"a small backlog":       {parts: []part{waiting(50)}},
		"a large backlog":       {parts: []part{waiting(51)}, want: "backlog"},
	})
}

func TestReferencesAreSealedTogether(t *testing.T) {
	shared := func(topic byte, age time.Duration) part {
		return part{topic: topic, open: 1, age: age, references: true}
	}
	short := shared(1, 2*minute)
	short.config = segmentTime(2 * minute)
	rolled := part{topic: 1, references: true, sealed: []sealed{{1, minute}}}
	check(t, References, map[string]scenario{
		"young":              {parts: []part{shared(1, 14*minute)}},
		"too old":            {parts: []part{shared(1, 15*minute)}, want: "seal 0 for references"},
		"without references": {parts: []part{{open: 1, age: time.Hour}}},
		"the whole topic":    {parts: []part{short, shared(1, 0)}, want: "seal 0 for references, seal 1 for references"},
		"topics that are halfway": {
			parts: []part{shared(2, 7*minute), shared(3, 8*minute), short},
			want:  "seal 1 for references, seal 2 for references",
		},
		"left behind by a roll": {parts: []part{rolled, shared(1, 2*minute)}, want: "seal 1 for references"},
		"begun after a roll":    {parts: []part{rolled, shared(1, time.Second)}},
	})
}

func TestSegmentsAreSealedAtTheirLimitsAndInTimeForTheTargetLag(t *testing.T) {
	tenMiB := func(c *topicconfig.Effective) { c.SegmentBytes = 10 * mib }
	aged := func(age time.Duration, config func(*topicconfig.Effective)) []part {
		return []part{{open: 1, age: age, config: config}}
	}
	check(t, SegmentLimit|TargetLag, map[string]scenario{
		"small":              {parts: []part{{open: 9, config: tenMiB}}},
		"large":              {parts: []part{{open: 10, config: tenMiB}}, want: "seal 0 for limit"},
		"young":              {parts: aged(minute-time.Millisecond, segmentTime(minute))},
		"old":                {parts: aged(minute, segmentTime(minute)), want: "seal 0 for limit"},
		"empty":              {parts: []part{{config: segmentTime(minute)}, {config: targetLag(minute)}}},
		"a tick can wait":    {parts: aged(209*time.Second, targetLag(5*minute))},
		"a tick cannot wait": {parts: aged(210*time.Second, targetLag(5*minute)), want: "seal 0 for lag"},
		"a topic is sealed together": {
			parts: []part{
				{open: 1, age: 7 * time.Second, config: targetLag(8 * time.Second)},
				{open: 1, age: time.Second, config: targetLag(8 * time.Second)},
				{config: targetLag(8 * time.Second)},
				{topic: 1, open: 1, age: time.Second, config: targetLag(8 * time.Second)},
			},
			want: "seal 0 for lag, seal 1 for lag",
		},
		"a check can wait": {parts: aged(4*time.Second, targetLag(8*time.Second))},
		"a check cannot":   {parts: aged(5*time.Second, targetLag(8*time.Second)), want: "seal 0 for lag"},
	})
}

func TestOnlyTheGivenReasonsCountAndTheFirstIsNamed(t *testing.T) {
	parts := []part{{open: 300, age: time.Hour, references: true, config: targetLag(minute)}}
	for reasons, want := range map[Reason]string{
		SegmentLimit:               "",
		TargetLag:                  "seal 0 for lag",
		References | TargetLag:     "seal 0 for references",
		InlineShare | References:   "seal 0 for inline",
		MemoryPressure | TargetLag: "seal 0 for memory",
	} {
		check(t, reasons, map[string]scenario{fmt.Sprintf("reasons %05b", reasons): {used: 700, parts: parts, want: want}})
	}
}
