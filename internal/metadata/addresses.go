package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// An address leads to one broker, so the partitions of a second broker that advertises it would be unreachable. That
// broker stays on standby while the first one lives. See docs/adr/placement.md.

// addressConflict is a live broker with a better claim to the address of one of this broker's listeners.
type addressConflict struct {
	holder   Node
	listener string
	address  string
	logged   bool
}

func (a *addressConflict) Error() string {
	setting := "korvet.broker.advertised-host"
	if a.listener != "" {
		setting = "advertised-host of " + a.listener + " in korvet.broker.listeners"
	}
	return fmt.Sprintf("broker %d also advertises %s, so this broker takes no partitions or groups: "+
		"give each broker its own %s, or its own advertised-port", a.holder.ID, a.address, setting)
}

// AddressConflict returns an error while this broker is on standby because another one has its advertised address.
func (c *Cluster) AddressConflict() error {
	if conflict := c.conflict.Load(); conflict != nil {
		return conflict
	}
	return nil
}

// checkAddresses compares this broker's addresses with those of the live brokers. mu is held.
func (c *Cluster) checkAddresses(live []Node) {
	if c.opt.NoBroker {
		return
	}

	conflict := findConflict(c.self, live)
	previous := c.conflict.Load()
	if conflict != nil && previous != nil && conflict.holder.BootID == previous.holder.BootID {
		// Until its next heartbeat, the holder may be a dead broker whose address this one has inherited.
		conflict.logged = previous.logged || conflict.holder.SeenMs != previous.holder.SeenMs
		if conflict.logged && !previous.logged {
			c.conn.log.Error("two brokers have the same advertised address", "error", conflict)
		}
	}
	c.conflict.Store(conflict)
}

// findConflict returns nil if a broker may keep all of its addresses.
func findConflict(self Node, live []Node) *addressConflict {
	own := self.claims()
	for _, other := range live {
		if other.ID == self.ID || !other.outranks(self) {
			continue
		}
		for _, address := range slices.Sorted(maps.Keys(other.claims())) {
			if listener, shared := own[address]; shared {
				return &addressConflict{holder: other, listener: listener, address: address}
			}
		}
	}
	return nil
}

// outranks is a total order, so two brokers never both give way. The start times only break ties. Otherwise a broker
// would lose its own address at each restart to one with a copy of its settings.
func (n Node) outranks(other Node) bool {
	return cmp.Or(cmp.Compare(n.OwnHosts, other.OwnHosts), bytes.Compare(other.BootID[:], n.BootID[:])) > 0
}

// claims returns a broker's listeners by their advertised addresses. Loopback addresses count only if it has no
// others, because brokers on different machines may each have a listener for local use.
func (n Node) claims() map[string]string {
	all := map[string]Endpoint{"": {Host: n.Host, Port: n.Port}}
	maps.Copy(all, n.Listeners)

	local := map[string]string{}
	public := map[string]string{}
	for listener, e := range all {
		host := strings.ToLower(strings.Trim(e.Host, "[]."))
		address := net.JoinHostPort(host, strconv.Itoa(int(e.Port)))
		if host == "localhost" || net.ParseIP(host).IsLoopback() {
			local[address] = listener
		} else if host != "" {
			public[address] = listener
		}
	}

	if len(public) == 0 {
		return local
	}
	return public
}
