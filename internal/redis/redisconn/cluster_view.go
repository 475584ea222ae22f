package redisconn

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

var errNoSlots = errors.New("the cluster has no slots assigned: create it with redis-cli --cluster create")

// clusterView is the Cluster's topology as one node reports it.
type clusterView struct {
	source                 string
	currentEpoch, ownEpoch int64
	failedSlots            int         // on primaries that a majority has declared failed
	slots                  []slotRange // in order
	nodes                  []string    // primaries and replicas
}

type slotRange struct {
	first, last int
	primary     string
}

// compareViews orders views by age. A failover or slot import raises the configuration epoch of the node that gains
// slots, so among nodes that have heard of the same epoch, that node is the best informed.
func compareViews(a, b clusterView) int {
	return cmp.Or(cmp.Compare(a.currentEpoch, b.currentEpoch), cmp.Compare(a.ownEpoch, b.ownEpoch))
}

// parseClusterView reads the replies to CLUSTER INFO and CLUSTER SLOTS.
func parseClusterView(source, info string, slots resp.Value) (clusterView, error) {
	v := clusterView{source: source}
	// hosted services may omit them
	v.currentEpoch = InfoNumber(info, "cluster_current_epoch")
	v.ownEpoch = InfoNumber(info, "cluster_my_epoch")
	v.failedSlots, _ = strconv.Atoi(InfoField(info, "cluster_slots_fail"))
	sourceHost, _, _ := net.SplitHostPort(source)
	for _, r := range slots.Elems {
		if len(r.Elems) < 3 || r.Elems[0].Int < 0 || r.Elems[0].Int > r.Elems[1].Int || r.Elems[1].Int >= Slots {
			return v, fmt.Errorf("%w: invalid slot range", resp.ErrProtocol)
		}
		for i, node := range r.Elems[2:] {
			if len(node.Elems) < 2 || node.Elems[0].Str == "?" || node.Elems[1].Int == 0 { // its address is unknown
				continue
			}
			address := net.JoinHostPort(cmp.Or(node.Elems[0].Str, sourceHost), node.Elems[1].Text())
			v.nodes = append(v.nodes, address)
			if i == 0 {
				v.slots = append(v.slots, slotRange{int(r.Elems[0].Int), int(r.Elems[1].Int), address})
			}
		}
	}
	if len(v.slots) == 0 {
		return v, errNoSlots
	}
	slices.SortFunc(v.slots, func(a, b slotRange) int { return cmp.Compare(a.first, b.first) })
	slices.Sort(v.nodes)
	v.nodes = slices.Compact(v.nodes)
	return v, nil
}
