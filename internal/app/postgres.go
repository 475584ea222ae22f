package app

import (
	"cmp"
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/postgres"
	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/console"
)

// postgresShare divides korvet.memory-budget into the memory for the statements and portals of the PostgreSQL port.
const postgresShare = 8

// servePostgres serves the PostgreSQL port in the background until ctx ends, if it is open. It shares the HTTP port's
// engine, certificate and rules for callers.
func (h *httpService) servePostgres(ctx context.Context, a *authentication) {
	socket := h.ports.postgres
	if socket == nil {
		return
	}

	o := postgres.Options{
		Database: h.cfg.Namespace, Engine: h.queries, Logins: a.postgresLogins(),
		Tables: h.postgresTables(), Views: func() *viewcatalog.Catalog { return h.console.Load().Views },
		IsReady: func() bool { return h.console.Load() != nil }, Refuse: h.refusePostgres, ExplainMissing: h.explainMissingTable,
		MaxConnections: h.cfg.Postgres.MaxConnections, MemoryBytes: int64(h.cfg.Memory.Budget / postgresShare),
		Log: limitRepeats(h.log.With(componentKey, "server")),
	}
	if certificate := h.ports.certificates[web.ListenerName]; certificate != nil {
		o.TLS = certificate.Config()
	} else if o.Logins != nil && !config.IsLoopback(h.cfg.Postgres.Host) {
		h.log.Warn("the PostgreSQL port sends queries and rows without encryption: set korvet.http.tls")
	}
	server := postgres.New(o)
	h.metrics.SQL.WatchConnections(server.Connections)

	h.log.Info("serving PostgreSQL clients", "url", h.ports.postgresURL(), "tls", o.TLS != nil, "logins", o.Logins != nil)
	h.sqlUsers.Go(func() {
		if err := server.Serve(ctx, h.limitPerAddress(socket)); err != nil {
			h.fail(err)
		}
	})
	h.running.Go(h.sqlUsers.Wait)
}

func (h *httpService) postgresPort() console.PostgresPort {
	if h.ports.postgres == nil {
		return console.PostgresPort{}
	}

	c := &h.cfg.Postgres
	port := console.PostgresPort{Port: cmp.Or(c.AdvertisedPort, portOf(h.ports.postgres)), HasTLS: h.cfg.HTTP.TLS.Enabled}
	if c.Host != h.cfg.HTTP.Host && !location.IsWildcard(c.Host) {
		port.Host = c.Host
	}
	return port
}

// PostgresURL returns the connection string for clients on this machine, or "" if the port is off.
func (b *Broker) PostgresURL() string { return b.ports.postgresURL() }

func (p *ports) postgresURL() string {
	if p.postgres == nil {
		return ""
	}
	return fmt.Sprintf("postgresql://%s/%s", localAddress(p.postgres), p.cfg.Namespace)
}

// postgresLogins returns nil if the port needs no login.
func (a *authentication) postgresLogins() *postgres.Logins {
	if !a.cfg.AuthenticatesHTTP() {
		return nil
	}
	return &postgres.Logins{
		Users: a.users.Load, RequireCertificate: a.cfg.HTTP.TLS.ClientAuthRequired, SubjectRules: a.subjects,
		FailureDelay: a.cfg.Login.FailureDelay, OnLogin: a.logins.record,
	}
}

// refusePostgres implements postgres.Options.Refuse.
func (h *httpService) refusePostgres(ctx context.Context) error {
	err := h.refuseCaller(security.CallerFrom(ctx))
	if err != nil {
		h.audit.Record(audit.By(security.CallerFrom(ctx), postgres.ListenerName).Refused(err.Error()))
	}
	return err
}

func (h *httpService) postgresTables() catalog.Source {
	return catalog.Source{TableNames: h.catalog.TableNames, LoadTable: h.queries.LoadTable, ListColumns: h.queries.ListColumns}
}

// explainMissingTable implements postgres.Options.ExplainMissing.
func (h *httpService) explainMissingTable(ctx context.Context, table string) string {
	access, err := h.access(ctx)
	if err != nil {
		return ""
	}
	return console.ExplainMissingTable(h.current().store.Topics.All(), access, table)
}
