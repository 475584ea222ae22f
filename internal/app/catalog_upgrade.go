package app

import (
	"context"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// This file keeps an upgrade from opening rows. Up to 0.6.0 the HTTP port gave none from a bucket, whose history and old
// snapshots only the holders of its keys could read. See docs/adr/served-tables.md#who-gets-credentials.

// allStoresMark is the content of the file that stands for metadata.ServedAllStores. 0.6.0 has left that file empty.
const allStoresMark = "all stores\n"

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
