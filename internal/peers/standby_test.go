package peers

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

func TestStandbyFollowsHealthWithADelay(t *testing.T) {
	const healthy, lagging, full = election.Healthy, election.Lagging, election.DiskFull
	var d standbyPolicy
	for _, step := range []struct {
		second      int64
		own, others election.Health
		want        brokerState
	}{
		{0, election.Waiting, election.Unheard, starting},
		{20, election.Waiting, election.Unheard, starting},
		{21, election.Syncing, healthy, starting},
		{60, healthy, healthy, active},
		{61, lagging, healthy, active},
		{65, healthy, healthy, active},
		{71, lagging, healthy, active},
		{76, lagging, healthy, standby},
		{82, healthy, healthy, standby},
		{87, healthy, healthy, active},
		{88, full, healthy, standby},
		{89, healthy, healthy, standby},
		{98, healthy, healthy, standby}, // It has relapsed.
		{99, healthy, healthy, active},
		{100, full, healthy, standby},
		{101, full, full, standby},
		{106, full, full, active},
		{200, full, healthy, standby},
		{201, healthy, healthy, standby},
		{206, healthy, healthy, active},
	} {
		d.note(election.Assessment{step.own, step.others, step.others}, 0, time.Unix(step.second, 0))
		if d.state != step.want {
			t.Fatalf("second %d: state %d, want %d", step.second, d.state, step.want)
		}
	}
}
