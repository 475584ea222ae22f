package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

const (
	peersName       = "korvet.peers"
	peerSecretName  = "korvet.peer-secret-file"
	defaultPeerPort = "9093"
	maxPeers        = 7

	// Peers notice a failed machine within two seconds, so their brokers should not take much longer.
	peerHeartbeat  = 500 * time.Millisecond
	peerStaleAfter = 3 * time.Second
)

// Peers names the machines of a replicated cluster, which run their own Redis servers.
type Peers struct {
	List       string // empty: there is no such cluster
	SecretFile string
}

func peerSettings() []setting {
	return []setting{
		{name: peersName, field: func(c *Config) any { return &c.Redis.Peers.List }, check: peerList,
			doc: "The 3, 5 or 7 machines of a [replicated cluster](../guides/replicated.md) as `host[:port]`, separated by " +
				"commas and in the same order everywhere. The default port is 9093. A broker whose id is a position in " +
				"the list, counting from 0, runs one of the Redis servers."},
		{name: peerSecretName, field: func(c *Config) any { return &c.Redis.Peers.SecretFile },
			doc: "File with the [secret](../guides/changing-machines.md#the-secret) that `korvet.peers` requires. " +
				"Changes apply without a restart."},
	}
}

// Enabled reports whether Redis is that of a replicated cluster.
func (p Peers) Enabled() bool { return p.List != "" }

// Addresses lists the machines as host:port, in lower case.
func (p Peers) Addresses() (addresses []string) {
	for _, peer := range units.SplitList(p.List) {
		addresses = append(addresses, location.WithPort(strings.ToLower(peer), defaultPeerPort))
	}
	return addresses
}

func peerList(v any) string {
	addresses := Peers{List: v.(string)}.Addresses()
	for i, address := range addresses {
		host, _, _ := net.SplitHostPort(address)
		switch {
		case !isHostPort(address):
			return "must be host:port,host:port,host:port"
		case location.IsWildcard(host):
			return "must list the addresses at which the machines reach each other, not " + host
		case slices.Contains(addresses[:i], address):
			return "lists " + address + " twice"
		}
	}
	n := len(addresses)
	if v != "" && (n < 3 || n > maxPeers || n%2 == 0) {
		return fmt.Sprintf("must list 3, 5 or 7 machines, not %d: further brokers join without being listed", n)
	}
	return ""
}

// IsPeer reports whether a server with these settings runs one of the Redis servers of a replicated cluster.
func (c *Config) IsPeer() bool {
	return c.Broker.Enabled && int(c.Broker.ID) < len(c.Redis.Peers.Addresses())
}

// UsePeers makes a replicated cluster the Redis for metadata and for messages.
func (c *Config) UsePeers(p Peers) {
	size := len(p.Addresses())
	for _, r := range []*Redis{&c.Redis, &c.Messages} {
		r.Peers = p
		r.Replicas = size - 1
		r.MinReplicas = size / 2
	}
	c.Redis.Configured = true
}

// AdoptPeers is UsePeers for settings that were loaded without korvet.peers. It also shortens the default time after
// which a broker counts as dead, as that setting would have.
func (c *Config) AdoptPeers(p Peers) {
	c.UsePeers(p)
	if c.Broker.StaleAfter == Defaults().Broker.StaleAfter {
		c.Broker.StaleAfter = peerStaleAfter
	}
}

// derivePeers sets what follows from korvet.peers, and reports the settings that contradict it.
func (c *Config) derivePeers(chosen map[string]entry, values *Values) (problems Problems) {
	p := c.Redis.Peers
	if !p.Enabled() {
		return nil
	}
	for _, row := range settings() {
		if e, given := chosen[row.name]; given && namesOwnRedis(row.name) && e.text != row.def {
			problems = append(problems, e.problem("contradicts "+peersName+", whose machines run their own Redis servers"))
		}
	}
	c.UsePeers(p)
	isDefault := func(name string, derived any) bool {
		if _, given := chosen[name]; given {
			return false
		}
		values.put(Value{Name: name, Text: fmt.Sprint(derived), Origin: "from " + peersName})
		return true
	}
	if isDefault("korvet.broker.heartbeat-interval", peerHeartbeat) {
		c.Broker.HeartbeatInterval = peerHeartbeat
	}
	staleAfter := max(peerStaleAfter, 2*c.Broker.HeartbeatInterval)
	if isDefault("korvet.broker.stale-after", staleAfter) {
		c.Broker.StaleAfter = staleAfter
	}
	majority := int32(c.Redis.MinReplicas + 1)
	if isDefault("korvet.broker.min-insync-replicas", majority) {
		c.Broker.MinInsyncReplicas = majority
	}
	if !c.IsPeer() {
		return problems
	}
	host, _, _ := net.SplitHostPort(p.Addresses()[c.Broker.ID])
	if isDefault("korvet.broker.advertised-host", host) {
		c.Broker.AdvertisedHost = host
	}
	return problems
}

// namesOwnRedis reports whether a setting applies only to a Redis that the user runs.
func namesOwnRedis(name string) bool {
	field, ok := strings.CutPrefix(name, MetadataRedisGroup)
	if !ok {
		field, ok = strings.CutPrefix(name, MessagesRedisGroup)
	}
	own := []string{"uri", "host", "username", "password", "cluster", "sentinel.master", "replicas", "min-replicas", "tls"}
	return (ok && slices.Contains(own, field)) || name == MessagesRedisGroup+"port"
}

func (c *Config) validatePeers(add func(wrong bool, name string, value any, message string)) {
	p := c.Redis.Peers
	add(p.Enabled() && p.SecretFile == "", peerSecretName, "",
		"must be set with "+peersName+": let `korvet init cluster` write the settings, or make the file with `openssl rand -hex 32` and copy it to each machine")
	add(!p.Enabled() && p.SecretFile != "", peersName, "", "must be set with "+peerSecretName)
	if !c.IsPeer() {
		return
	}
	_, port, _ := net.SplitHostPort(p.Addresses()[c.Broker.ID])
	taken := port == strconv.Itoa(c.Broker.Port) || port == strconv.Itoa(c.HTTP.Port) || port == strconv.Itoa(c.Postgres.Port)
	add(taken, peersName, p.List, "needs a port of its own, such as 9093, and not that of the Kafka or HTTP listener")
}
