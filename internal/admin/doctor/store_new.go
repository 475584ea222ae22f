package doctor

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

// NewStore checks the store of settings that no broker has used yet. With mustBeUnused, it must not have the data of an
// installation, beside which a broker with an empty Redis does not start.
func NewStore(ctx context.Context, c *config.Config, mustBeUnused bool) []Finding {
	check := Check{Area: "store", Subject: c.Storage.Remote.Path}
	store, findings := check.Store(ctx, backend.StoreOptions(&c.Storage.Remote))
	if store == nil || !mustBeUnused || failed(findings) {
		return findings
	}

	evidence, err := recovery.Evidence(ctx, recovery.EvidenceSource(c, backend.RemoteSettings(c), store), "")
	switch {
	case err != nil:
		return append(findings, check.storeFailure(err))
	case evidence != "":
		return append(findings, check.Fail("it belongs to another installation, and has "+evidence, "choose another prefix"))
	}
	return findings
}

func failed(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Level == redischeck.Error })
}
