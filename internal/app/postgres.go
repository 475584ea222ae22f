package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/postgres"
	"github.com/korvet-io/korvet/internal/security"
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
		Tables:  h.catalog,
		IsReady: func() bool { return h.console.Load() != nil }, Refuse: h.refusePostgres, ExplainMissing: h.explainMissingTable,
		MaxConnections: h.cfg.Postgres.MaxConnections, MemoryBytes: int64(h.cfg.Memory.Budget / postgresShare),
		Log: limitRepeats(h.log.With(componentKey, "server")),
	}
	if certificate := h.ports.certificates[web.ListenerName]; certificate != nil {
		o.TLS = certificate.Config()
	}
	server := postgres.New(o)
	h.metrics.SQL.WatchConnections(server.Connections)

	h.log.Info("serving PostgreSQL clients", "url", fmt.Sprintf("postgresql://%s/%s", localAddress(socket), o.Database),
		"tls", o.TLS != nil, "logins", o.Logins != nil)
	h.running.Go(func() {
		if err := server.Serve(ctx, socket); err != nil {
			h.fail(err)
		}
	})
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
	isLocal := security.CallerFrom(ctx).Address.IsLoopback()
	if !isLocal && !h.cfg.AuthenticatesHTTP() && !h.cfg.Console.AllowRemote {
		return errors.New("without authentication this port serves only the broker's own machine: enable authentication, " +
			"use a tunnel, or set korvet.console.allow-remote=true")
	}

	if err := h.refuseSQL(ctx, isLocal); err != nil {
		return fmt.Errorf("SQL is off: %w", err)
	}
	if err := h.queries.CheckInstalled(); err != nil {
		return fmt.Errorf("SQL is off: %w on the broker's machine", err)
	}
	return nil
}

// explainMissingTable implements postgres.Options.ExplainMissing.
func (h *httpService) explainMissingTable(ctx context.Context, table string) string {
	access, err := h.access(ctx)
	if err != nil {
		return ""
	}
	return console.ExplainMissingTable(h.current().store.Topics.All(), access, table)
}
