package app

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
)

// identity tells commands which installation this broker belongs to. It sends no request to Redis.
func (p *parts) identity() endpoint.Identity {
	cluster := p.store.Cluster
	identity := endpoint.Identity{Cluster: cluster.ID(), Brokers: metadata.AdvertisedAddresses(cluster.Self())}

	// A broker that is out of touch may remember a former primary, which would make its own cluster look like a copy.
	inTouch := p.store.Healthy() && !cluster.CutOff() && p.guards.halt.Err() == nil
	if inTouch {
		installation, _ := p.guards.metadata.Expected()
		identity.Generation = installation.Generation
		identity.Redis = metadata.MarkerServer(p.redis, p.cfg.Namespace)
	}
	return identity
}

// identify adds a broker's identity to a response of /readyz. Until it has reached Redis, it knows only its port.
func (h health) identify(header http.Header) {
	switch p := h.current(); {
	case p != nil && p.kafka != nil:
		p.identity().SetHeaders(header)
	case h.cfg.Broker.Enabled:
		header.Set(endpoint.PortsHeader, strconv.Itoa(h.cfg.Broker.AdvertisedPort))
	}
}

func (r reports) Self() reportwire.Broker {
	p := r.parts
	identity := p.identity()
	identity.Brokers = append(identity.Brokers, metadata.AdvertisedAddresses(p.store.Cluster.Nodes()...)...)

	c := &p.cfg.HTTP
	listener := reportwire.HTTPListener{Port: c.Port, AdvertisedPort: c.AdvertisedPort, TLS: c.TLS.Enabled}
	if !location.IsWildcard(c.Host) {
		listener.Host = c.Host
	}
	return reportwire.Broker{Identity: identity, HTTP: listener, Postgres: p.postgresListener()}
}

func (p *parts) postgresListener() *reportwire.PostgresListener {
	if !p.cfg.ServesPostgres() {
		return nil
	}

	c := &p.cfg.Postgres
	listener := &reportwire.PostgresListener{
		Port: cmp.Or(c.AdvertisedPort, c.Port), Database: p.cfg.Namespace, TLS: p.cfg.HTTP.TLS.Enabled,
	}
	if c.Host != p.cfg.Broker.Host && !location.IsWildcard(c.Host) {
		listener.Host = c.Host
	}
	return listener
}
