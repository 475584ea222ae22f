package group

import (
	"bytes"
	"slices"
	"time"
)

// classicMember is a member of a classic group.
type classicMember struct {
	id, instance       string
	client             Client
	session, rebalance time.Duration
	protocols          []Protocol // in the order of preference, each name once
	assignment         []byte

	expires  time.Time // end of the session; ignored while the member waits for a response
	isNew    bool      // has not been in a generation yet
	joining  parked
	syncing  parked
	unsynced bool // has not sent SyncGroup in this generation
}

// parked is a request that waits for its response.
type parked struct {
	waits bool
	to    Ticket
}

// waits reports whether a waiting request exempts the member from its session timeout. New members are not exempt: see
// newMemberTimeout.
func (m *classicMember) waits() bool { return !m.isNew && (m.joining.waits || m.syncing.waits) }

// matches reports whether the member has exactly these protocols.
func (m *classicMember) matches(ps []Protocol) bool {
	return slices.EqualFunc(m.protocols, ps, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// metadata returns the member's metadata for a protocol, or nil.
func (m *classicMember) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return nil
}

// cloneProtocols copies a request's protocols, whose buffer will be reused. Of duplicate names it keeps the first.
func cloneProtocols(ps []Protocol) []Protocol {
	clones := make([]Protocol, 0, len(ps))
	seen := make(map[string]bool, len(ps))
	for _, p := range ps {
		if !seen[p.Name] {
			seen[p.Name] = true
			clones = append(clones, Protocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)})
		}
	}
	return clones
}

// pendingIDs holds the member ids that were issued but have not joined yet, with their expiry times (KIP-394).
type pendingIDs map[string]time.Time

// maxPending keeps a client that only requests ids from filling the memory.
const maxPending = 10_000

// add adds an id. If the set is full, it evicts the id that expires first.
func (p pendingIDs) add(id string, until time.Time) {
	if len(p) >= maxPending {
		delete(p, p.first())
	}
	p[id] = until
}

func (p pendingIDs) has(id string) bool {
	_, ok := p[id]
	return ok
}

// first returns the id that expires first.
func (p pendingIDs) first() string {
	var first string
	var at time.Time
	for id, t := range p {
		winsTie := t.Equal(at) && id < first
		if at.IsZero() || t.Before(at) || winsTie {
			first, at = id, t
		}
	}
	return first
}

// expire removes the expired ids.
func (p pendingIDs) expire(now time.Time) {
	for id, t := range p {
		if !t.After(now) {
			delete(p, id)
		}
	}
}
