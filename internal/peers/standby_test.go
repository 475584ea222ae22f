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
		{65, healthy, healthy, onDuty},
		{71, lagging, healthy, onDuty},
		{76, lagging, healthy, relieved},
		{82, healthy, healthy, relieved},
		{87, healthy, healthy, onDuty},
		{88, full, healthy, relieved},
		{89, healthy, healthy, relieved},
		{98, healthy, healthy, relieved}, // It has relapsed.
		{99, healthy, healthy, onDuty},
		{100, full, healthy, relieved},
		{101, full, full, relieved},
		{106, full, full, onDuty},
		{200, full, healthy, relieved},
		{201, healthy, healthy, relieved},
		{206, healthy, healthy, onDuty},
	} {
		d.note(election.Assessment{step.own, step.others, step.others}, 0, time.Unix(step.second, 0))
		if d.state != step.want {
			t.Fatalf("second %d: state %d, want %d", step.second, d.state, step.want)
		}
	}
}
