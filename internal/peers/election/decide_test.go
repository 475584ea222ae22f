package election

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/rdb"
)

func TestAnElectionEndsOnlyWithASafeWinner(t *testing.T) {
	state := State{Members: []string{"m", "m", "m"}, ElectionEpoch: 2, Winner: Winner{ElectionEpoch: 1, Member: 0}}
	vote := func(counter int64, complete bool) *Report {
		position := Position{ElectionEpoch: 1, Counter: counter, HasData: true}
		return &Report{Identity: "m", State: state, Role: Detached, Position: position, Complete: complete}
	}
	leaving, loading := vote(9, true), vote(9, true)
	leaving.Leaving = true
	loading.Fault = "it is loading data"
	full := vote(9, true)
	full.Disk = DiskFull
	running := func(format rdb.Format, r *Report) *Report {
		r.Redis.Format = format
		return r
	}
	older := func(counter int64, complete bool) *Report { return running(10, vote(counter, complete)) }
	newer := func(counter int64, complete bool) *Report { return running(14, vote(counter, complete)) }
	const operator = "--accept-data-loss"
	for name, c := range map[string]struct {
		reports    []*Report // the first is the last primary's
		acceptLoss bool
		winner     int
		lossy      bool
		obstacle   string
	}{
		"the higher of two followers":          {reports: []*Report{nil, vote(5, true), vote(7, true)}, winner: 2},
		"not one that is stopping":             {reports: []*Report{leaving, vote(8, true), vote(7, true)}, winner: 1},
		"not one with a full disk":             {reports: []*Report{full, vote(8, true), vote(7, true)}, winner: 1},
		"a full disk, if no other is safe":     {reports: []*Report{nil, full, vote(7, true)}, winner: 1},
		"not one that has crashed":             {reports: []*Report{vote(9, false), vote(8, true), vote(7, true)}, winner: 1},
		"the last primary, if it is complete":  {reports: []*Report{vote(9, true), vote(3, false), nil}, winner: 0},
		"the highest after a power failure":    {reports: []*Report{vote(5, false), vote(6, false), vote(4, false)}, winner: 1, lossy: true},
		"an older Redis that is safe":          {reports: []*Report{newer(9, true), older(8, true), older(7, true)}, winner: 1},
		"a newer Redis, if no other is safe":   {reports: []*Report{nil, older(7, true), newer(8, true)}, winner: 2},
		"an older Redis after a power failure": {reports: []*Report{newer(6, false), older(6, false), older(5, false)}, winner: 1, lossy: true},
		"but not one with less data":           {reports: []*Report{newer(7, false), older(6, false), older(6, false)}, winner: 0, lossy: true},
		"the highest among unknown versions":   {reports: []*Report{newer(9, true), vote(8, true), vote(7, true)}, winner: 0},
		"nobody with one complete follower":    {reports: []*Report{nil, vote(5, true), vote(7, false)}, obstacle: operator},
		"no advice while a member loads":       {reports: []*Report{loading, vote(5, true), vote(7, false)}, obstacle: "under way"},
		"the highest for an operator":          {reports: []*Report{nil, vote(5, true), vote(7, false)}, acceptLoss: true, winner: 2, lossy: true},
		"nobody without a majority":            {reports: []*Report{vote(9, true), nil, nil}, acceptLoss: true, obstacle: "1 of 3 members"},
	} {
		next, obstacle := Decide(View{State: state, Reports: c.reports, Overdue: true, AcceptLoss: c.acceptLoss})
		switch {
		case (next == nil) != (c.obstacle != "") || !strings.Contains(obstacle, c.obstacle):
			t.Errorf("%s: %+v, %q; want the obstacle %q", name, next, obstacle, c.obstacle)
		case next != nil && (next.Primary() != c.winner || (next.LossEpoch != 0) != c.lossy):
			t.Errorf("%s: %+v, want member %d and lossy = %v", name, next, c.winner, c.lossy)
		}
	}
}
