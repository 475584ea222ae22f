package config

import "github.com/korvet-io/korvet/internal/config/location"

// Postgres configures the port that speaks PostgreSQL's protocol.
type Postgres struct {
	Host           string
	Port           int // -1: the port is off
	AdvertisedPort int
	MaxConnections int
}

func postgresSettings() []setting {
	return []setting{
		{name: "korvet.postgres.port", def: "-1", field: func(c *Config) any { return &c.Postgres.Port }, check: between(-1, 65535),
			doc: "Port for queries and views in [PostgreSQL's protocol](postgres.md), such as 5433. -1 turns it off, and 0 " +
				"picks a free one. It has the TLS settings and the logins of the HTTP port."},
		{name: "korvet.postgres.host", inherits: "korvet.http.host", def: LoopbackHost,
			field: func(c *Config) any { return &c.Postgres.Host }, check: listenHost, canonical: location.Host,
			doc: "Address that the PostgreSQL port binds."},
		{name: "korvet.postgres.advertised-port", def: "0", field: func(c *Config) any { return &c.Postgres.AdvertisedPort }, check: port,
			doc: "Port in the connection string that the console shows, if a container publishes the PostgreSQL port under " +
				"another number. 0 uses the listening port."},
		{name: "korvet.postgres.max-connections", def: "1000", field: func(c *Config) any { return &c.Postgres.MaxConnections },
			check: between(1, 100_000), doc: "Connections that the PostgreSQL port of one broker accepts."},
	}
}

// ServesPostgres reports whether this process opens the PostgreSQL port. A standalone worker ignores its settings.
func (c *Config) ServesPostgres() bool { return c.Postgres.Port >= 0 && c.Broker.Enabled }

func (c *Config) validatePostgres(add problemFunc) {
	port := c.Postgres.Port
	isTaken := port == c.HTTP.Port
	for _, l := range c.Broker.Listeners() {
		isTaken = isTaken || port == l.Port
	}
	add(port > 0 && isTaken, "korvet.postgres.port", port, "is used by another listener")
}
