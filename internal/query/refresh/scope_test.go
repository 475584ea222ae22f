package refresh

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
)

func TestAChangeOfATableIsNeverUnderrated(t *testing.T) {
	before := overlay.Position{Version: 1, Logs: []overlay.Log{{End: 5, History: "a"}, {}}}
	for name, c := range map[string]struct {
		change func(*overlay.Position)
		want   growth
	}{
		"nothing":                 {func(*overlay.Position) {}, same},
		"a record":                {func(p *overlay.Position) { p.Logs[0].End++ }, appended},
		"a first leader":          {func(p *overlay.Position) { p.Logs[1] = overlay.Log{End: 1, History: "b"} }, appended},
		"a commit":                {func(p *overlay.Position) { p.Version++ }, thinned},
		"retention":               {func(p *overlay.Position) { p.Logs[0].Start++ }, thinned},
		"retention before a copy": {func(p *overlay.Position) { p.Logs[0].Missed.End++ }, thinned},
		"DeleteRecords":           {func(p *overlay.Position) { p.Logs[0].Trimmed++ }, thinned},
		"a record of an old key":  {func(p *overlay.Position) { p.Logs[0].End++; p.IsCompacted = true }, thinned},
		"a rewind":                {func(p *overlay.Position) { p.Logs[0].End-- }, replaced},
		"a rewind, written again": {func(p *overlay.Position) { p.Logs[0].History = "b" }, replaced},
		"a further partition":     {func(p *overlay.Position) { p.Logs = append(p.Logs, overlay.Log{}) }, replaced},
	} {
		now := before
		now.Logs = slices.Clone(before.Logs)
		c.change(&now)
		if got := growthOf(before, now); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestACoverHasEachValueOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		var spans []span
		for range random.IntN(12) {
			low := random.Int64N(100)
			spans = append(spans, span{low, low + random.Int64N(5)})
		}

		merged := cover(slices.Clone(spans), maxScans)
		for value := range int64(110) {
			has := func(s span) bool { return s.low <= value && value <= s.high }
			count := len(slices.DeleteFunc(slices.Clone(merged), func(s span) bool { return !has(s) }))
			if len(merged) > maxScans || count > 1 || (count == 0 && slices.ContainsFunc(spans, has)) {
				t.Fatalf("%v is covered by %v, which has %d %d times", spans, merged, value, count)
			}
		}
	}
}

func TestACoverKeepsTheWidestGaps(t *testing.T) {
	got := cover([]span{{math.MaxInt64, math.MaxInt64}, {math.MinInt64, math.MinInt64}, {math.MaxInt64 - 9, math.MaxInt64 - 5}}, 2)
	if want := []span{{math.MinInt64, math.MinInt64}, {math.MaxInt64 - 9, math.MaxInt64}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
