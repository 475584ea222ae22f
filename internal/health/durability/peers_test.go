package durability

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/peers"
)

func TestSentenceDescribesAReplicatedCluster(t *testing.T) {
	const primary, follower, copying, gone = peers.RolePrimary, peers.RoleFollower, peers.RoleCatchingUp, peers.RoleUnreachable
	for _, c := range []struct {
		roles            []peers.Role
		tolerates        int
		problem, want    string
		atRisk, refusing bool
	}{
		{roles: []peers.Role{primary, follower, follower}, tolerates: 1, want: "any one machine"},
		{roles: []peers.Role{primary, follower, follower, follower, follower}, tolerates: 2, want: "any 2 machines"},
		{roles: []peers.Role{primary, follower, follower, follower, gone}, tolerates: 1, want: "any one machine", atRisk: true},
		{roles: []peers.Role{primary, follower, copying}, want: "stops if one more machine fails", atRisk: true},
		{roles: []peers.Role{primary, copying, gone}, want: "acknowledges no writes", atRisk: true, refusing: true},
		{roles: []peers.Role{primary, gone, gone}, problem: "too few", want: "no usable primary: too few.", atRisk: true, refusing: true},
	} {
		s := peers.Status{Tolerates: c.tolerates, Problem: c.problem}
		for id, role := range c.roles {
			s.Members = append(s.Members, peers.MemberStatus{ID: id, Role: role})
		}
		r := NewPeers(s).Report()
		if !strings.Contains(r.Survives, c.want) || r.AtRisk() != c.atRisk || r.Refusing() != c.refusing {
			t.Errorf("%v: %q, at risk %v, refusing %v", c.roles, r.Survives, r.AtRisk(), r.Refusing())
		}
	}
}

func TestWithoutAPrimaryNobodyLeadsFollowsOrLags(t *testing.T) {
	for _, roles := range [][]peers.Role{{peers.RolePrimary, peers.RoleUnreachable}, {peers.RoleUnreachable, peers.RoleCatchingUp}} {
		p := NewPeers(peers.Status{Problem: "too few", Members: []peers.MemberStatus{
			{Address: "a", Role: roles[0]}, {Address: "b", Role: roles[1]}, {Address: "c", Role: peers.RoleUnreachable},
		}})
		for _, m := range p.Members {
			idle := m.Role == peers.RoleWaiting || m.Role == peers.RoleUnreachable
			if !idle || m.LagBytes != nil || p.Primary != "" {
				t.Errorf("%v: the primary is %q, and a member %+v", roles, p.Primary, m)
			}
		}
	}
}
