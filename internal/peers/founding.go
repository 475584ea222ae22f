package peers

import (
	"fmt"
	"strings"
)

const lossOfMostAdvice = "see 'korvet docs runbooks/most-machines-lost'"

// entry says how a member that belongs to no cluster gets into one.
type entry struct {
	found   bool   // it begins a new cluster
	join    string // the id of the cluster that it joins
	blocked string // why it does neither
}

// chooseEntry decides for a member that belongs to no cluster. No data is ever overwritten: a member with data joins no
// cluster, and a cluster begins only when all machines are present and none belongs to one.
func chooseEntry(v *view, addresses []string) entry {
	own := v.own()
	if own.Fault != "" {
		return entry{blocked: "its Redis cannot be used: " + own.Fault}
	}
	var absent, holders, members []string
	founder, running := 0, ""
	for id, r := range v.reports {
		switch {
		case r != nil && r.Cluster != "":
			members = append(members, addresses[id])
			if r.Coordinator {
				running = r.Cluster
			}
		case r == nil || r.Fault != "":
			absent = append(absent, addresses[id])
		case r.Position.HasData:
			holders = append(holders, addresses[id])
			founder = id
		}
	}
	list := func(names []string) string { return strings.Join(names, " and ") }
	switch {
	case len(members) > 0 && own.Position.HasData:
		return entry{blocked: fmt.Sprintf("%s has data of its own, and does not join the cluster on %s: "+
			"move away the data directories whose data is not wanted", addresses[v.self], list(members))}
	case running != "":
		return entry{join: running}
	case len(members) > 0:
		return entry{blocked: fmt.Sprintf("%s is empty, and can join the cluster on %s only while most of its members run: "+
			"if they are lost, %s", addresses[v.self], list(members), lossOfMostAdvice)}
	case len(absent) > 0:
		return entry{blocked: "a new cluster needs all of its machines: waiting for " + list(absent)}
	case len(holders) > 1:
		return entry{blocked: fmt.Sprintf("%s each have data, and a cluster can begin with that of only one: "+
			"move away the data directories whose data is not wanted", list(holders))}
	case founder != v.self:
		return entry{blocked: "waiting for " + addresses[founder] + " to begin the cluster"}
	}
	return entry{found: true}
}
