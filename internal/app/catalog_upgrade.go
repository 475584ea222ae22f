package app

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/recovery/backup"
	"github.com/korvet-io/korvet/internal/web/endpoint"
)

// This file keeps an upgrade from opening rows. Before 0.6.0 the HTTP port gave no rows to other machines, so a
// firewall may protect the Kafka port alone. See docs/adr/served-tables.md#who-gets-credentials.

// maxKafkaClients is how many addresses a broker remembers.
const maxKafkaClients = 10_000

// hasAlwaysServed reports whether the cluster began on a release that serves tables. It is false if that is unknown.
func (p *parts) hasAlwaysServed(ctx context.Context) bool {
	return p.alwaysServedInStore(ctx) || p.alwaysServedInRedis(ctx)
}

// saveAlwaysServed copies that fact from Redis to the directory, where it outlasts the loss of Redis.
func (p *parts) saveAlwaysServed(ctx context.Context) {
	inDirectory := strings.HasPrefix(p.cfg.Storage.Remote.Path, "file:")
	if !inDirectory || !p.alwaysServedInRedis(ctx) || p.alwaysServedInStore(ctx) {
		return
	}

	if err := p.tier.Store.Put(ctx, p.alwaysServedFile(), strings.NewReader("")); err != nil {
		p.log.Debug("the next start records in the store that the cluster serves its tables", "error", err)
	}
}

func (p *parts) alwaysServedInRedis(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Redis.Timeout)
	defer cancel()
	found, err := metadata.ReadInstallation(ctx, p.redis, p.cfg.Namespace)
	return err == nil && found.AlwaysServed
}

func (p *parts) alwaysServedInStore(ctx context.Context) bool {
	_, err := p.tier.Store.Size(ctx, p.alwaysServedFile())
	return err == nil
}

// alwaysServedFile lies beside the store's label, so that a move takes it along.
func (p *parts) alwaysServedFile() string {
	return p.tier.NamespaceFolder() + backup.LabelFolder + "/" + p.store.Cluster.ID() + ".served"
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
