package erasecommand

import (
	"math"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/erasure"
)

func TestOnlyTombstonesThatExpireHaveAnEndTime(t *testing.T) {
	const stageMs, noEnd = 1_800_000_000_000, 0
	for name, c := range map[string]struct {
		config topicconfig.Effective
		want   int64
	}{
		"kept for a day":  {topicconfig.Effective{Compact: true, DeleteRetentionMs: 86_400_000}, stageMs + 108_000_000},
		"kept forever":    {topicconfig.Effective{Compact: true, DeleteRetentionMs: math.MaxInt64}, noEnd},
		"never compacted": {topicconfig.Effective{DeleteRetentionMs: 86_400_000}, noEnd},
	} {
		target := &Target{Client: erasure.Client{Topic: &metadata.Topic{Config: c.config}}}
		s := &survey{Target: target, erasure: &expunge.Erasure{StageMs: stageMs}, report: &Report{}}

		s.addExpiring(PlaceTombstones, "matching tombstones", "wait")
		if got := s.report.Remaining[0].EndsMs; got != c.want {
			t.Errorf("%s: the tombstones end at %d, want %d", name, got, c.want)
		}
	}
}
