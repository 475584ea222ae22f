package group

import (
	"slices"
	"time"
)

// memberSet holds the members of a classic group, with indexes and counters.
type memberSet struct {
	list     []*classicMember // in the order of joining
	byID     map[string]*classicMember
	static   map[string]*classicMember // by instance id
	names    map[string]int            // number of members that support each protocol
	joining  int                       // members whose JoinGroup waits
	unsynced int                       // members that did not sync in this generation
}

func newMemberSet() memberSet {
	return memberSet{
		byID:   map[string]*classicMember{},
		static: map[string]*classicMember{},
		names:  map[string]int{},
	}
}

func (r *memberSet) add(m *classicMember) {
	r.list = append(r.list, m)
	r.byID[m.id] = m
	if m.instance != "" {
		r.static[m.instance] = m
	}
	r.count(m.protocols, 1)
}

// drop removes members, which must have no waiting requests.
func (r *memberSet) drop(ms []*classicMember) {
	for _, m := range ms {
		delete(r.byID, m.id)
		if m.instance != "" {
			delete(r.static, m.instance)
		}
		r.count(m.protocols, -1)
		r.setUnsynced(m, false)
	}
	r.list = slices.DeleteFunc(r.list, func(m *classicMember) bool { return r.byID[m.id] != m })
}

// rename gives a member another id.
func (r *memberSet) rename(m *classicMember, id string) {
	delete(r.byID, m.id)
	m.id = id
	r.byID[id] = m
}

func (r *memberSet) setProtocols(m *classicMember, ps []Protocol) {
	r.count(m.protocols, -1)
	m.protocols = ps
	r.count(ps, 1)
}

func (r *memberSet) count(ps []Protocol, by int) {
	for _, p := range ps {
		r.names[p.Name] += by
		if r.names[p.Name] == 0 {
			delete(r.names, p.Name)
		}
	}
}

func (r *memberSet) setUnsynced(m *classicMember, v bool) {
	if m.unsynced == v {
		return
	}
	m.unsynced = v
	if v {
		r.unsynced++
	} else {
		r.unsynced--
	}
}

// supports reports whether all members support at least one of ps in common.
func (r *memberSet) supports(ps []Protocol) bool {
	return slices.ContainsFunc(ps, func(p Protocol) bool { return r.names[p.Name] == len(r.list) })
}

// selectProtocol returns the common protocol with the most votes. A tie goes to the vote of the oldest member.
func (r *memberSet) selectProtocol() string {
	votes := map[string]int{}
	for _, m := range r.list {
		votes[r.vote(m)]++
	}
	best := ""
	for _, m := range r.list {
		if v := r.vote(m); votes[v] > votes[best] {
			best = v
		}
	}
	return best
}

// vote returns m's most preferred protocol among those that all members support.
func (r *memberSet) vote(m *classicMember) string {
	for _, p := range m.protocols {
		if r.names[p.Name] == len(r.list) {
			return p.Name
		}
	}
	return ""
}

// rebalanceTimeout returns the longest rebalance timeout of any member.
func (r *memberSet) rebalanceTimeout() time.Duration {
	longest := minRebalanceTimeout
	for _, m := range r.list {
		longest = max(longest, m.rebalance)
	}
	return longest
}
