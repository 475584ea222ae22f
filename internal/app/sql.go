package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/query/confine"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/web"
)

// newQueryEngine returns the engine for the console's queries, which reads through the catalog in o.
func (h *httpService) newQueryEngine(o *web.Options) *engine.Engine {
	s := &h.cfg.SQL
	budget := int64(h.cfg.MemoryTotal())
	return engine.New(engine.Settings{
		Limits: engine.Limits{
			TimeoutMs: s.Timeout.Milliseconds(), MaxRows: s.MaxRows, MaxBytes: int64(s.MaxBytes),
			MemoryBytes: int64(s.MemoryBytes), Concurrent: s.MaxConcurrent,
		},
		DuckDBDir: s.DuckDBDir, Namespace: h.cfg.Namespace, Catalog: o.ServedCatalog, Files: h.files,
		// Queries use the half of the budget above Go's usual soft limit, and give way as that limit rises.
		Taken:   func() int64 { return runtimeLimit(budget, liveMemory()) - runtimeLimit(budget, 0) },
		Observe: h.metrics.SQL.Query, Log: limitRepeats(h.log.With(componentKey, "server")),
	})
}

// refuseSQL implements console.Options.RefuseSQL.
func (h *httpService) refuseSQL(ctx context.Context, isLocal bool) error {
	if err := checkSQLSettings(&h.cfg, confine.Check(), isLocal); err != nil {
		return err
	}
	if h.cfg.SQL.Enabled != "true" && h.policy.needsConsent(ctx) {
		return errBucketAfterUpgrade
	}
	return nil
}

// logWhySQLIsOff logs what the settings, the kernel or the machine lack for the queries of the console's users.
// unconfined is the result of confine.Check, and missing that of Engine.CheckInstalled.
func logWhySQLIsOff(log *slog.Logger, c *config.Config, unconfined, missing error) {
	forLocal := checkSQLSettings(c, unconfined, true)
	forRemote := checkSQLSettings(c, unconfined, false)
	if forLocal == nil && forRemote != nil && c.Console.AllowRemote {
		log.Info("the console's SQL is off for other machines, proxies and published ports", "reason", forRemote)
	}

	if reason := cmp.Or(forLocal, missing); reason != nil {
		log.Info("the console's SQL is off", "reason", reason)
	}
}

// checkSQLSettings returns why the settings allow a user no queries, or nil. unconfined is the result of
// confine.Check, and isLocal says that the user is on the broker's machine.
func checkSQLSettings(c *config.Config, unconfined error, isLocal bool) error {
	remote := &c.Storage.Remote
	isTrusted := c.SQL.Enabled == "true" || (isLocal && !c.AuthenticatesHTTP())
	switch {
	case c.SQL.Enabled == "false":
		return errors.New("korvet.sql.enabled is false")
	case remote.Path == "":
		return errors.New("the broker has no store for tables: set korvet.storage.remote.path")
	case !remote.Catalog.Enabled:
		return errors.New("korvet.storage.remote.catalog.enabled is false")
	case remote.Catalog.ServeFiles == "false" && c.SQL.Enabled != "true":
		return errors.New("korvet.storage.remote.catalog.serve-files is false: to allow queries anyway, set korvet.sql.enabled=true")
	case unconfined != nil && !isTrusted:
		return fmt.Errorf("%w: if you trust the console's users, set korvet.sql.enabled=true", unconfined)
	}
	return nil
}
