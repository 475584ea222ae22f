package app

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// openSchemas creates the access to the schema registry's state, which workers need too. It sends no request.
func (b *Broker) openSchemas(p *parts) {
	opt := schemastore.Options{
		Namespace: b.cfg.Namespace, Timeout: b.metadataOptions(nil).Timeout, Log: b.log.With(componentKey, "metadata"),
	}
	if p.tier != nil {
		opt.Archive = schemastore.NewArchive(p.tier.Store, p.tier.NamespaceFolder())
		opt.Gate = p.rewind
	}
	p.schemas = schemastore.New(p.redis, opt)
	if p.tier != nil {
		p.tier.Schemas = p.schemas.Archived()
	}
}

// isNewInstallation reports whether no process has run on this Redis yet. Only one without a store needs to know.
func (b *Broker) isNewInstallation(ctx context.Context, p *parts) bool {
	if b.HasTier() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, b.cfg.Redis.Timeout)
	defer cancel()
	found, err := metadata.ReadInstallation(ctx, p.redis, b.cfg.Namespace)
	return err == nil && found.Generation == ""
}

// markSchemaServer keeps a process without a store from issuing schema ids that Redis has forgotten.
func (b *Broker) markSchemaServer(ctx context.Context, p *parts, newInstallation bool) {
	if b.HasTier() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, b.cfg.Redis.Timeout)
	defer cancel()
	if err := p.schemas.MarkServer(ctx, newInstallation); err != nil {
		b.log.Debug("the next schema registration records the Redis server", "error", err)
	}
}
