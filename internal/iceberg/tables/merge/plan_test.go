package merge

import (
	"fmt"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/clustering"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

func TestASteadyPartitionGetsOneSpanADay(t *testing.T) {
	r := planner{Rules: Rules{TargetBytes: 128 << 20, MinFiles: 16}}
	r.Cluster = ClusterRules{Column: "key", RunBytes: RunBytes(r.TargetBytes)}
	r.clusterBy = &clustering.Column{Column: datafile.KeyColumn}
	entry := settledEntry()
	const hour = clustering.SpanMs / 24
	var files []manifest.File
	spans := map[int64]int{} // by day
	for now := hour; now < 7*clustering.SpanMs; now += hour {
		first := now - hour
		files = append(files, manifest.File{
			Location: fmt.Sprintf("%020d-1.parquet", first), First: first, Last: now - 1, Rows: hour, Bytes: 1 << 20,
			MinAppendMs: first, MaxAppendMs: now, Entry: entry,
		})
		r.Cluster.NowMs = now
		for _, g := range planClustered(0, files, &manifest.Files{}, &r) {
			if slices.ContainsFunc(g.Files, manifest.File.IsRun) {
				t.Fatalf("a span is rewritten in hour %d", now/hour)
			}
			merged := manifest.Extent(g.Files)
			merged.Location, merged.Entry = g.Files[0].Location, entry
			if g.ClusterBy != nil {
				merged.Location = manifest.RunName(merged.First, merged.Last, "a", datafile.KeyID)
				spans[now/clustering.SpanMs]++
			}
			at := slices.IndexFunc(files, func(f manifest.File) bool { return f.First == merged.First })
			files = slices.Replace(slices.Clone(files), at, at+len(g.Files), merged)
		}
	}
	if spans[0] == 0 || spans[0] > 4 || spans[3] != 1 || spans[4] != 1 || spans[5] != 1 {
		t.Errorf("the spans by day are %v", spans)
	}
}

func TestMergesRewriteARowFewTimes(t *testing.T) {
	const added, size = 4000, 10_000
	var list []manifest.File
	var rewritten int64
	for offset := range int64(added) {
		list = append(list, manifest.File{First: offset, Last: offset, Bytes: size})
		for _, g := range planMerge(&manifest.Files{Data: map[int32][]manifest.File{0: list}},
			&planner{Rules: Rules{TargetBytes: 128 << 20, MinFiles: 16}}) {
			from := slices.IndexFunc(list, func(f manifest.File) bool { return f.First == g.Files[0].First })
			list, rewritten = append(list[:from], manifest.File{
				First: g.Files[0].First, Last: offset, Bytes: g.Bytes,
			}), rewritten+g.Bytes
		}
		if len(list) > 40 {
			t.Fatalf("%d files after %d were added", len(list), offset)
		}
	}
	if times := rewritten / (added * size); times > 5 {
		t.Errorf("each byte was rewritten %d times", times)
	}
}

func TestAnEnginesFileIsReconvertedOnlyWhenAMergeIsDue(t *testing.T) {
	files := &manifest.Files{
		Data: map[int32][]manifest.File{0: {{Location: "data/00000-0-engine.parquet", Last: 9, Bytes: 1000}}},
	}
	rules := &planner{
		Rules: Rules{TargetBytes: 128 << 20, MinFiles: 16, RepairOnly: true}, reconversion: Reconversion{engines: true},
	}
	if groups := planMerge(files, rules); len(groups) != 0 {
		t.Errorf("a tick without a due merge rewrites %d groups, want none", len(groups))
	}
	rules.RepairOnly = false
	if groups := planMerge(files, rules); len(groups) != 1 {
		t.Errorf("a due merge rewrites %d groups, want the engine's file", len(groups))
	}
}

func TestOnlyLightPartitionsAreMergedEarly(t *testing.T) {
	for newest, want := range map[int64]int{1<<20 - 1: 1, 1 << 20: 0} {
		var list []manifest.File
		for i, size := range []int64{2 << 20, 2 << 20, 2 << 20, newest} {
			list = append(list, manifest.File{First: int64(i), Last: int64(i), Rows: 1, Bytes: size})
		}
		if got := planMerge(&manifest.Files{Data: map[int32][]manifest.File{0: list}},
			&newSimulatedTable(3).rules); len(got) != want {
			t.Errorf("a newest file of %d bytes gives %d merges, want %d", newest, len(got), want)
		}
	}
}
