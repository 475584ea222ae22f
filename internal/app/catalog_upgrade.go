package app

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// This file keeps an upgrade from opening rows. Before 0.6.0 the HTTP port gave no rows to other machines, and 0.6.0
// gave none from a bucket, so a firewall may protect the Kafka port alone. See
// docs/adr/served-tables.md#who-gets-credentials.

// allStoresMark is the content of the file that stands for metadata.ServedAllStores. 0.6.0 has left that file empty.
const allStoresMark = "all stores\n"

// maxKafkaClients is how many addresses a broker remembers.
const maxKafkaClients = 10_000

// hasAlwaysServed reports whether the cluster has served its tables from its first start. It is false if that is
// unknown. It records the fact in the store, where it outlasts the loss of Redis and a move to a bucket.
func (p *parts) hasAlwaysServed(ctx context.Context) bool {
	if p.alwaysServed.Load() {
		return true
	}
	needed := metadata.ServedAllStores
	if tablefiles.InDirectory(p.tier.Path) {
		needed = metadata.ServedDirectories
	}

	inStore := p.servedInStore(ctx)
	if inStore < needed && p.servedInRedis(ctx) < needed {
		return false
	}
	if inStore < metadata.ServedAllStores {
		if err := p.tier.Store.Put(ctx, p.alwaysServedFile(), strings.NewReader(allStoresMark)); err != nil {
			p.log.Debug("the next start records in the store that the cluster serves its tables", "error", err)
		}
	}
	p.alwaysServed.Store(true)
	return true
}

// saveAlwaysServed prepares a directory for a move. A bucket is marked on demand, so that it does not hold up the start.
func (p *parts) saveAlwaysServed(ctx context.Context) {
	if tablefiles.InDirectory(p.cfg.Storage.Remote.Path) {
		p.hasAlwaysServed(ctx)
	}
}

func (p *parts) servedInRedis(ctx context.Context) metadata.Served {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Redis.Timeout)
	defer cancel()
	found, _ := metadata.ReadInstallation(ctx, p.redis, p.cfg.Namespace) // It is zero after a failure.
	return found.AlwaysServed
}

func (p *parts) servedInStore(ctx context.Context) metadata.Served {
	size, err := p.tier.Store.Size(ctx, p.alwaysServedFile())
	switch {
	case err != nil:
		return metadata.ServedNothing
	case size == 0:
		return metadata.ServedDirectories
	}
	return metadata.ServedAllStores
}

// alwaysServedFile lies beside the store's label, so that a move takes it along.
func (p *parts) alwaysServedFile() string {
	return p.tier.NamespaceFolder() + recoveryfile.LabelFolder + "/" + p.store.Cluster.ID() + ".served"
}

// kafkaClients remembers which addresses have reached a Kafka port. It is safe for concurrent use.
type kafkaClients struct {
	addresses *lru.Cache[netip.Addr, struct{}]
}

func newKafkaClients() kafkaClients {
	addresses, _ := lru.New[netip.Addr, struct{}](maxKafkaClients) // It fails only without a size.
	return kafkaClients{addresses}
}

func (c kafkaClients) add(address string) { c.addresses.Add(ipOf(address), struct{}{}) }

// include reports whether a request comes straight from a Kafka client's machine, or from the broker's own.
func (c kafkaClients) include(r *http.Request) bool {
	ip := ipOf(r.RemoteAddr)
	return !endpoint.IsProxied(r) && (ip.IsLoopback() || c.addresses.Contains(ip))
}

func ipOf(address string) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address) // It is a TCP socket's.
	return parsed.Addr().Unmap()
}

// recordingListener adds the connections that it accepts to kafkaClients.
type recordingListener struct {
	net.Listener
	clients kafkaClients
}

func (l recordingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.clients.add(conn.RemoteAddr().String())
	}
	return conn, err
}
