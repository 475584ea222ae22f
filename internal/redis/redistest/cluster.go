package redistest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	slots         = 16384
	busPortOffset = 10_000
)

// StartCluster starts a cluster of one server that has all slots.
func StartCluster(t testing.TB, args ...string) *Server {
	t.Helper()
	return StartShards(t, Spec{Shards: 1, Args: append([]string{"--appendonly", "no"}, args...)}).servers[0]
}

// Cluster is a Redis Cluster. Automatic failover needs three shards.
type Cluster struct{ members }

// StartShards starts a Cluster whose slots are spread evenly, and returns when it is healthy.
func StartShards(t testing.TB, spec Spec) *Cluster {
	t.Helper()
	c := &Cluster{members{t: t, spec: spec}}
	for i := range spec.Shards * (1 + spec.Replicas) {
		s := c.startNode()
		s.must("CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1))
		if i < spec.Shards {
			command := []string{"CLUSTER", "ADDSLOTS"}
			for slot := i * slots / spec.Shards; slot < (i+1)*slots/spec.Shards; slot++ {
				command = append(command, strconv.Itoa(slot))
			}
			s.must(command...)
		}
		c.introduce(s)
	}
	for i, s := range c.servers[spec.Shards:] {
		primary := nodeID(c.servers[i%spec.Shards])
		c.await("a replica to know its primary", func() bool { return s.Text("CLUSTER", "REPLICATE", primary) == "OK" })
	}
	c.AwaitHealthy()
	return c
}

func (c *Cluster) startNode() *Server {
	return c.start(func(s *Server) string {
		return fmt.Sprintf(`cluster-enabled yes
cluster-node-timeout %d
cluster-require-full-coverage no
cluster-allow-replica-migration no
cluster-replica-validity-factor 0
cluster-announce-bus-port %d
cluster-announce-port %s
replica-announce-port %[3]s
`, c.spec.failureTimeoutMs(), s.Port+busPortOffset, s.announcedPort())
	})
}

func (c *Cluster) introduce(s *Server) {
	for _, other := range running(c.servers) {
		if other != s {
			s.must("CLUSTER", "MEET", "127.0.0.1", other.announcedPort(), strconv.Itoa(other.Port+busPortOffset))
		}
	}
}

func nodeID(s *Server) string { return s.must("CLUSTER", "MYID").Str }

// AddShard adds a primary without slots or replicas.
func (c *Cluster) AddShard() *Server {
	c.t.Helper()
	s := c.startNode()
	c.introduce(s)
	c.AwaitHealthy()
	return s
}

// Settings implements Deployment.
func (c *Cluster) Settings() []string {
	var seeds []string
	for _, s := range c.servers[:c.spec.Shards] {
		seeds = append(seeds, "redis://"+s.Announced())
	}
	return []string{
		"--korvet.redis.cluster=true", "--korvet.redis.uri=" + strings.Join(seeds, ","),
	}
}

// Primaries lists the running primaries.
func (c *Cluster) Primaries() []*Server {
	return slices.DeleteFunc(running(c.servers), func(s *Server) bool { return s.Info("role") != "master" })
}

// Primary implements Deployment.
func (c *Cluster) Primary(key string) *Server {
	c.t.Helper()
	var owners []*Server
	c.await("one primary to serve "+key, func() bool {
		owners = slices.DeleteFunc(running(c.servers), func(s *Server) bool {
			v := s.try("EXISTS", key)
			return v.Err() != nil && !strings.HasPrefix(v.Str, "ASK ")
		})
		return len(owners) == 1
	})
	return owners[0]
}

// Failover implements Deployment.
func (c *Cluster) Failover(key string) {
	c.t.Helper()
	c.AwaitHealthy()
	replicas := c.replicasOf(c.Primary(key))
	if len(replicas) == 0 {
		c.t.Fatalf("fail over %s: its primary has no replica", key)
	}
	polls := 0
	c.await("the replica to be promoted", func() bool {
		polls++
		if polls%120 == 1 { // Redis gives an attempt up after 5 s
			replicas[0].try("CLUSTER", "FAILOVER")
		}
		return c.Primary(key) == replicas[0]
	})
}

// AwaitHealthy implements Deployment.
func (c *Cluster) AwaitHealthy() {
	c.t.Helper()
	c.await("the cluster to be healthy", func() bool {
		up := running(c.servers)
		primaries := c.Primaries()
		replicas := 0
		for _, s := range primaries {
			replicas += len(c.replicasOf(s))
		}
		return len(primaries)+replicas == len(up) && !slices.ContainsFunc(up, func(s *Server) bool {
			info := s.Text("CLUSTER", "INFO")
			nodes := strings.ReplaceAll(s.Text("CLUSTER", "NODES"), "myself,", "")
			return !strings.Contains(info, "cluster_state:ok") || !strings.Contains(info, "cluster_slots_ok:16384") ||
				strings.Count(nodes, " master ") != len(primaries) || strings.Count(nodes, " slave ") != replicas
		})
	})
}

// Migration is a slot on its way from one primary to another.
type Migration struct {
	cluster  *Cluster
	slot     string
	from, to *Server
}

// MigrateSlot moves a key's slot to another primary, key by key.
func (c *Cluster) MigrateSlot(key string) {
	c.t.Helper()
	primaries := c.Primaries()
	c.BeginMigration(key, primaries[(slices.Index(primaries, c.Primary(key))+1)%len(primaries)]).Finish()
}

// BeginMigration marks a key's slot as migrating to a primary.
func (c *Cluster) BeginMigration(key string, to *Server) *Migration {
	c.t.Helper()
	m := &Migration{cluster: c, slot: to.must("CLUSTER", "KEYSLOT", key).Text(), from: c.Primary(key), to: to}
	to.must("CLUSTER", "SETSLOT", m.slot, "IMPORTING", nodeID(m.from))
	m.from.must("CLUSTER", "SETSLOT", m.slot, "MIGRATING", nodeID(to))
	return m
}

// MoveKey migrates one key of the slot.
func (m *Migration) MoveKey(key string) {
	m.from.must("MIGRATE", "127.0.0.1", strconv.Itoa(m.to.Port), key, "0",
		strconv.FormatInt(waitTimeout.Milliseconds(), 10))
}

// Finish moves the remaining keys and assigns the slot.
func (m *Migration) Finish() {
	for {
		keys := m.from.must("CLUSTER", "GETKEYSINSLOT", m.slot, "1").Elems
		if len(keys) == 0 {
			break
		}
		m.MoveKey(keys[0].Str)
	}
	id := nodeID(m.to)
	for _, s := range append([]*Server{m.to, m.from}, m.cluster.Primaries()...) {
		s.must("CLUSTER", "SETSLOT", m.slot, "NODE", id)
	}
	// Migrations in quick succession can give two nodes the same epoch, and the slot back to its old owner.
	m.cluster.await("all nodes to know the slot's owner", func() bool {
		return !slices.ContainsFunc(running(m.cluster.servers), func(s *Server) bool {
			return configEpoch(s, id) != configEpoch(m.to, id)
		})
	})
}

// configEpoch returns the epoch of the node id as a server knows it.
func configEpoch(s *Server, id string) string {
	for line := range strings.Lines(s.Text("CLUSTER", "NODES")) {
		if fields := strings.Fields(line); len(fields) > 6 && fields[0] == id {
			return fields[6]
		}
	}
	return ""
}
