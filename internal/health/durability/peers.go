package durability

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/election"
)

// PeerSource returns the status of a replicated cluster. It needs neither Redis nor a primary.
type PeerSource func(context.Context) (peers.Status, error)

// Peers describes the machines of a replicated cluster.
type Peers struct {
	Primary       string   `json:"primary" doc:"Its address. Empty while none can be used."`
	Problem       string   `json:"problem,omitempty" doc:"Why no primary can be used."`
	ElectionEpoch int64    `json:"epoch" doc:"Rises with each election."`
	Reason        string   `json:"reason" doc:"Why the latest election was called."`
	LossEpoch     int64    `json:"loss_epoch" doc:"The latest epoch whose primary may have lacked acknowledged writes, or 0."`
	Tolerates     int      `json:"tolerated_failures" doc:"How many more machines may fail while writes go on."`
	Members       []Member `json:"members"`

	VersionWarning string `json:"version_warning,omitempty" doc:"Which members run a Redis that cannot copy from another's, and the cure."`
}

// Member is one machine of a replicated cluster.
type Member struct {
	ID       int             `json:"id"`
	Address  string          `json:"address"`
	Role     peers.Role      `json:"role" doc:"primary, follower, catching-up, waiting or unreachable."`
	Health   election.Health `json:"health,omitempty" doc:"healthy, unheard, disk-failing, disk-full, redis-failing, waiting, incompatible, syncing or lagging."`
	LagBytes *int64          `json:"lag_bytes" doc:"What it has not reported to the primary yet. Null if that is not known."`
	Complete bool            `json:"complete" doc:"It has every write that it has confirmed. False from a crash until it has caught up."`
	MaxBytes int64           `json:"max_bytes" doc:"The maxmemory of its Redis. 0 without one, or if it is not known."`
	Version  string          `json:"version"`
	Redis    string          `json:"redis,omitempty" doc:"The name and version of its Redis or Valkey, if known."`
	Problem  string          `json:"problem,omitempty"`
	Mismatch bool            `json:"mismatch" doc:"The problem is a conflict of settings or data, which only an operator can resolve."`
}

// NewPeers converts a member's view of its cluster.
func NewPeers(s peers.Status) *Peers {
	p := &Peers{Problem: s.Problem, ElectionEpoch: s.ElectionEpoch, Reason: s.Reason, LossEpoch: s.LossEpoch, VersionWarning: s.VersionWarning}
	if s.Problem == "" {
		p.Primary = s.Members[s.Primary].Address
		p.Tolerates = s.Tolerates
	}
	primaryResponds := s.Primary >= 0 && s.Members[s.Primary].Role != peers.RoleUnreachable
	for _, status := range s.Members {
		m := Member{
			ID: status.ID, Address: status.Address, Role: status.Role, Health: status.Health, Complete: status.Complete,
			MaxBytes: status.MaxMemory, Version: status.Labels["version"], Problem: status.Problem, Mismatch: status.Mismatch,
			Redis: status.Redis,
		}
		cutOffPrimary := m.Role == peers.RolePrimary && s.Problem != ""
		followsNobody := m.Role == peers.RoleCatchingUp && !primaryResponds
		if cutOffPrimary || followsNobody {
			m.Role = peers.RoleWaiting
		}
		if cutOffPrimary && m.Health == election.Healthy {
			m.Health = election.Waiting
		}
		measured := m.Role == peers.RoleCatchingUp && status.LagBytes > 0
		if m.Role == peers.RoleFollower || measured {
			m.LagBytes = &status.LagBytes
		}
		p.Members = append(p.Members, m)
	}
	return p
}

// Read asks the members.
func (s PeerSource) Read(ctx context.Context) (*Peers, error) {
	status, err := s(ctx)
	if err != nil {
		return nil, err
	}
	return NewPeers(status), nil
}

// InSync reports whether the member is healthy.
func (m Member) InSync() bool {
	status := peers.MemberStatus{Role: m.Role, Problem: m.Problem}
	return status.InSync()
}

// Note says what is wrong with a member. It is empty if nothing is known.
func (m Member) Note() string {
	responds := m.Role != peers.RoleUnreachable
	if m.Problem == "" && responds && !m.Complete {
		return "it has crashed or is new, and has not caught up"
	}
	return m.Problem
}

func (p *Peers) inSync() (n int) {
	for _, m := range p.Members {
		if m.InSync() {
			n++
		}
	}
	return n
}

// Refusing reports that no write can be acknowledged.
func (p *Peers) Refusing() bool { return p.Problem != "" || p.inSync() <= len(p.Members)/2 }

// AtRisk reports that a member is not in sync.
func (p *Peers) AtRisk() bool { return p.inSync() < len(p.Members) }

// Survives says in one sentence which failures the cluster survives, or why it has no primary.
func (p *Peers) Survives() string {
	const subject = "This cluster "
	members := fmt.Sprintf("%d of its %d members are in sync", p.inSync(), len(p.Members))
	switch {
	case p.Problem != "":
		return subject + "has no usable primary: " + p.Problem + "."
	case p.Refusing():
		return subject + "acknowledges no writes, because only " + members + "."
	case p.Tolerates == 0:
		return subject + "stops if one more machine fails, because only " + members + "."
	}
	machines := "one machine"
	if p.Tolerates > 1 {
		machines = fmt.Sprintf("%d machines", p.Tolerates)
	}
	return subject + "survives the loss of any " + machines + " without losing an acknowledged record: " + members + "."
}

// Election describes the latest election, and the latest that may have lost writes.
func (p *Peers) Election() string {
	if p.ElectionEpoch == 0 {
		return "There has been no election yet."
	}
	text := fmt.Sprintf("The election of epoch %d was called because %s.", p.ElectionEpoch, p.Reason)
	if p.LossEpoch > 0 {
		text += fmt.Sprintf(" The primary of epoch %d may have lacked acknowledged writes.", p.LossEpoch)
	}
	return text
}

// Report is the durability of the cluster as far as it is known without Redis.
func (p *Peers) Report() *Report {
	r := newReport()
	r.Peers = p
	r.Survives = p.Survives()
	return r
}
