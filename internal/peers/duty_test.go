package peers

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

func TestDutyFollowsHealthWithADelay(t *testing.T) {
	const healthy, lagging, full = election.Healthy, election.Lagging, election.DiskFull
	var d duty
	for _, step := range []struct {
		second      int64
		own, others election.Health
		want        dutyState
	}{
		{0, election.Waiting, election.Unheard, starting},
		{20, election.Waiting, election.Unheard, starting},
		{21, election.Syncing, healthy, starting},
		{60, healthy, healthy, onDuty},
		{61, lagging, healthy, onDuty},
		{70, healthy, healthy, onDuty},
		{71, lagging, healthy, onDuty},
		{81, lagging, healthy, relieved},
		{82, healthy, healthy, relieved},
		{87, healthy, healthy, onDuty},
		{88, full, healthy, relieved},
		{89, full, full, relieved},
		{94, full, full, onDuty},
	} {
		d.note(election.Assessment{step.own, step.others, step.others}, 0, time.Unix(step.second, 0))
		if d.state != step.want {
			t.Fatalf("second %d: state %d, want %d", step.second, d.state, step.want)
		}
	}
}
