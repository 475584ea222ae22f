package election

import (
	"slices"
	"testing"
)

// healthyView has member 0 as its primary.
func healthyView() View {
	runs := []string{"a", "b", "c"}
	v := View{State: State{Members: runs, ElectionEpoch: 2, Winner: Winner{ElectionEpoch: 2, Run: "a"}}, Replicating: []int{1, 2}}
	for _, run := range runs {
		v.Reports = append(v.Reports, &Report{
			Identity: run, Run: run, State: v.State, Role: Following, Position: Position{ElectionEpoch: 2}, Offset: 100, Complete: true,
			Vitals: Vitals{Hears: slices.Clone(runs), RecentOffset: 90},
		})
	}
	v.Reports[0].Role = Serving
	return v
}

func TestOnlyTheSickMemberIsBlamed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(v *View, last *Report)
		want   Health // of the last member
	}{
		"a moment behind":           {func(_ *View, r *Report) { r.Offset = 90 }, Healthy},
		"no vitals":                 {func(_ *View, r *Report) { r.Vitals = Vitals{} }, Healthy},
		"further behind":            {func(_ *View, r *Report) { r.Offset = 89 }, Lagging},
		"its copy is not loaded":    {func(_ *View, r *Report) { r.Unlinked = true }, Syncing},
		"it loads its copy":         {func(_ *View, r *Report) { r.Fault = Loading }, Syncing},
		"it has refused a copy":     {func(_ *View, r *Report) { r.RefusedCopy.Format = 14 }, Incompatible},
		"it has crashed":            {func(_ *View, r *Report) { r.Complete = false }, Syncing},
		"not listed by the primary": {func(v *View, _ *Report) { v.Replicating = []int{1} }, Syncing},
		"its Redis is down":         {func(_ *View, r *Report) { r.Fault = "it is not running" }, RedisFailing},
		"its disk is full":          {func(_ *View, r *Report) { r.Disk = DiskFull }, DiskFull},
		"silent":                    {func(v *View, _ *Report) { v.Reports[2] = nil }, Unheard},
		"only an old run is heard":  {func(_ *View, r *Report) { r.Run = "new" }, Unheard},
		"it hears nobody":           {func(_ *View, r *Report) { clear(r.Hears) }, Waiting},
		"the followers' link is cut": {func(v *View, r *Report) {
			r.Hears[1] = ""
			v.Reports[1].Hears[2] = ""
		}, Unheard},
	} {
		v := healthyView()
		c.change(&v, v.Reports[2])

		want := Assessment{Healthy, Healthy, c.want}
		if got := Assess(v); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestWhatFollowsFromHealth(t *testing.T) {
	type result struct {
		tolerates                 int
		yields, stays, outOfSpace bool // the first two are about member 0
	}
	for _, c := range []struct {
		health Assessment
		want   result
	}{
		{Assessment{Healthy, Healthy, Healthy}, result{tolerates: 1}},
		{Assessment{Healthy, Healthy, Lagging}, result{stays: true}},
		{Assessment{Healthy, Healthy, Unheard}, result{}},
		{Assessment{Healthy, Healthy, Healthy, Healthy, Syncing}, result{tolerates: 1}},
		{Assessment{DiskFull, Healthy, Healthy}, result{yields: true}},
		{Assessment{DiskFull, Waiting, Waiting}, result{}},
		{Assessment{DiskFull, Healthy, Unheard}, result{outOfSpace: true}},
		{Assessment{Healthy, DiskFull, DiskFull}, result{outOfSpace: true}},
		{Assessment{DiskFull, DiskFull, DiskFull}, result{outOfSpace: true}},
	} {
		a := c.health
		got := result{a.Tolerates(), a.MustYield(0), a.MustStay(0), a.OutOfSpace()}
		if got != c.want {
			t.Errorf("%v: %+v, want %+v", a, got, c.want)
		}
	}
}
