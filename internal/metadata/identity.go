package metadata

import (
	"net"
	"strconv"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// MarkerServer returns the run id of the primary that has a namespace's installation marker, as of the client's last
// connection. It is empty if the provider hides it.
func MarkerServer(client rueidis.Client, namespace string) string {
	server := redisconn.IdentityOf(client, metaKey(namespace))
	if server.Hidden() {
		return ""
	}
	return server.RunID
}

// AdvertisedAddresses returns the host:port of every listener of some brokers.
func AdvertisedAddresses(nodes ...Node) (addresses []string) {
	add := func(host string, port int32) {
		addresses = append(addresses, net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(int(port))))
	}

	for _, n := range nodes {
		add(n.Host, n.Port)
		for _, l := range n.Listeners {
			add(l.Host, l.Port)
		}
	}
	return addresses
}
