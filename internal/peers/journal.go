package peers

import (
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// problemDelay is how long the lack of a primary must last before it is logged as an error. An election takes less.
const problemDelay = 5 * time.Second

// journal logs the changes of a Status.
type journal struct {
	log          *slog.Logger
	before       Status
	problemSince time.Time // zero while there is a primary to use
	problem      string    // the last that was logged
}

func (j *journal) note(s Status, now time.Time) {
	j.noteElection(s)
	for id := range s.Members {
		j.noteMember(&j.before.Members[id], &s.Members[id])
	}
	if s.VersionWarning != "" && s.VersionWarning != j.before.VersionWarning {
		j.log.Warn("the members run incompatible versions of Redis", "reason", s.VersionWarning)
	}
	j.noteProblem(s.Problem, now)
	j.before = s
}

func (j *journal) noteElection(s Status) {
	if s.ElectionEpoch != j.before.ElectionEpoch && s.Primary == election.None {
		j.log.Info("electing a primary", "epoch", s.ElectionEpoch, "reason", s.Reason)
	}
	if s.Problem == "" && (j.before.Problem != "" || s.ElectionEpoch != j.before.ElectionEpoch) {
		j.log.Info("using the primary", "epoch", s.ElectionEpoch, "primary", s.Members[s.Primary].Address,
			"elected_because", s.Reason)
	}
	if s.LossEpoch != j.before.LossEpoch && s.Primary != election.None {
		j.log.Error("no member was known to have every acknowledged write, as after a power failure of all machines: "+
			"the one with the most data was elected, and the last writes may be lost", "epoch", s.LossEpoch)
	}
}

func (j *journal) noteMember(before, m *MemberStatus) {
	switch {
	case m.Mismatch && m.Problem != before.Problem:
		j.log.Error("a peer cannot be used", "peer", m.Address, "reason", m.Problem)
	case m.Health == before.Health:
	case m.Role == RoleUnreachable:
		j.log.Warn("a peer does not respond", "peer", m.Address, "reason", m.Problem)
	case m.Health.OfDisk():
		j.log.Error("a member is not healthy", "peer", m.Address, "reason", m.Problem)
	case m.Health == election.Lagging:
		j.log.Warn("a member is not healthy", "peer", m.Address, "reason", m.Problem)
	case m.Role == RoleFollower:
		j.log.Info("a member is in sync", "peer", m.Address)
	}
}

func (j *journal) noteProblem(problem string, now time.Time) {
	switch {
	case problem == "":
		j.problemSince = time.Time{}
		j.problem = ""
	case j.problemSince.IsZero():
		j.problemSince = now
	case problem != j.problem && now.Sub(j.problemSince) >= problemDelay:
		j.log.Error("the cluster has no usable primary: clients are served as soon as it has", "reason", problem)
		j.problem = problem
	}
}
