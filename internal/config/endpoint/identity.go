package endpoint

import (
	"net"
	"net/http"
	"slices"
	"strings"
)

// The headers of /readyz in which a broker gives its Identity.
const (
	ClusterHeader    = "Korvet-Cluster-Id"
	generationHeader = "Korvet-Generation"
	redisHeader      = "Korvet-Redis-Id"
	// PortsHeader lists the advertised ports of the broker's Kafka listeners.
	PortsHeader = "Korvet-Kafka-Ports"
)

// Identity says which running installation is behind a Kafka port, an HTTP port or a Redis. The cluster id alone does
// not, because a restored backup and a copied data directory have their original's. Unknown fields are empty.
type Identity struct {
	Cluster string `json:"cluster_id"`
	// Generation changes with each restore and recovery.
	Generation string `json:"generation,omitempty"`
	// Redis is the run id of the primary that has the installation marker. It is in no file, so no copy has it.
	Redis string `json:"redis_id,omitempty"`
	// Brokers has advertised addresses of running brokers, as host:port. Their hosts may be unknown.
	Brokers []string `json:"brokers,omitempty"`
}

// Relation is the result of comparing two identities.
type Relation int

// The relations.
const (
	Unrelated  Relation = iota // the cluster ids differ
	Copy                       // one was copied from the other, or both from a third
	SameOrCopy                 // nothing but the cluster ids could be compared
	Same
)

// Compare uses the best evidence that both identities have.
func (i Identity) Compare(other Identity) Relation {
	switch {
	case i.Cluster != other.Cluster:
		return Unrelated
	case knownToDiffer(i.Generation, other.Generation), knownToDiffer(i.Redis, other.Redis):
		return Copy
	case i.Redis != "" && other.Redis != "":
		return Same

	// A provider may hide the run id, and a broker gives none if it has lost contact with Redis.
	// A copy must still advertise addresses of its own, or no client could use it.
	case len(i.Brokers) == 0 || len(other.Brokers) == 0:
		return SameOrCopy
	case slices.ContainsFunc(i.Brokers, other.advertises):
		return Same
	}
	return Copy
}

func knownToDiffer(a, b string) bool { return a != "" && b != "" && a != b }

func (i Identity) advertises(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	return slices.ContainsFunc(i.Brokers, func(own string) bool {
		ownHost, ownPort, _ := net.SplitHostPort(own)
		return port == ownPort && !knownToDiffer(host, ownHost)
	})
}

// SetHeaders adds the identity to a response of /readyz. That needs no login, so the brokers' hosts are left out.
func (i Identity) SetHeaders(h http.Header) {
	var ports []string
	for _, address := range i.Brokers {
		_, port, _ := net.SplitHostPort(address)
		ports = append(ports, port)
	}

	h.Set(ClusterHeader, i.Cluster)
	h.Set(generationHeader, i.Generation)
	h.Set(redisHeader, i.Redis)
	h.Set(PortsHeader, strings.Join(ports, ","))
}

// IdentityIn reads the headers of /readyz. The result has no Cluster unless they are a broker's.
func IdentityIn(h http.Header) Identity {
	i := Identity{Cluster: h.Get(ClusterHeader), Generation: h.Get(generationHeader), Redis: h.Get(redisHeader)}
	for port := range strings.SplitSeq(h.Get(PortsHeader), ",") {
		if port != "" {
			i.Brokers = append(i.Brokers, ":"+port)
		}
	}
	return i
}
