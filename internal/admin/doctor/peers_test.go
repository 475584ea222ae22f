package doctor

import (
	"testing"

	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

func TestMembersAreJudgedByRoleAndMemory(t *testing.T) {
	const limit = 8 << 30
	for name, c := range map[string]struct {
		other durability.Member
		want  redischeck.Level
	}{
		"the same memory":    {durability.Member{Role: peers.RoleFollower, MaxBytes: limit}, redischeck.OK},
		"a few pages less":   {durability.Member{Role: peers.RoleFollower, MaxBytes: limit - 1<<20}, redischeck.OK},
		"half the memory":    {durability.Member{Role: peers.RoleFollower, MaxBytes: limit / 2}, redischeck.Warning},
		"no limit":           {durability.Member{Role: peers.RoleFollower}, redischeck.Warning},
		"catching up":        {durability.Member{Role: peers.RoleCatchingUp, MaxBytes: limit}, redischeck.Warning},
		"down":               {durability.Member{Role: peers.RoleUnreachable}, redischeck.Warning},
		"a different secret": {durability.Member{Role: peers.RoleUnreachable, Mismatch: true}, redischeck.Error},
	} {
		primary := durability.Member{Role: peers.RolePrimary, MaxBytes: limit}
		var problems []Finding
		for _, f := range Members(&durability.Peers{Members: []durability.Member{primary, c.other}}) {
			if f.Level != redischeck.OK {
				problems = append(problems, f)
			}
		}
		asWanted := len(problems) == 1 && problems[0].Level == c.want && problems[0].Fix != ""
		if c.want == redischeck.OK {
			asWanted = len(problems) == 0
		}
		if !asWanted {
			t.Errorf("%s: %+v, want level %s", name, problems, c.want)
		}
	}
}
