package app

import (
	"context"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/deletion"
)

// remoteCheckTimeout bounds one check of the object store.
const remoteCheckTimeout = 5 * time.Second

func (p *parts) readerSettings() remote.ReaderSettings {
	s := remote.NewReaderSettings(&p.cfg)
	s.Turns = p.turns
	return s
}

// tablesLocation returns the folder of the namespace's tables, or "" without a remote tier.
func tablesLocation(c *config.Config) string {
	if c.Storage.Remote.Path == "" {
		return ""
	}
	return strings.TrimRight(c.Storage.Remote.Path, "/") + "/" + c.Namespace
}

// openRemote opens the remote tier, if there is one.
func (p *parts) openRemote(ctx context.Context) (err error) {
	if p.cfg.Storage.Remote.Path == "" {
		return nil
	}
	p.tier, err = remote.Open(ctx, backend.RemoteSettings(&p.cfg), p.store.Tables, p.store.Tables.Hint(),
		p.log.With(componentKey, "remote"))
	if err != nil {
		return err
	}
	p.tier.Store = p.guardStore(p.tier.Store)
	if p.cfg.Storage.Remote.InDataDir {
		p.tier.Store = sharedDisk{p.tier.Store, p.disk}
	}
	p.tier.Store = objstore.Observe(p.tier.Store, &storeWatch{
		Observer: p.metrics.Remote, failing: &p.objectStore.failing, log: p.log.With(componentKey, "remote"),
		limit: rate.NewLimiter(rate.Every(repeatWindow), loggedOutages),
	})
	p.tier.Catalog, err = backend.ExternalCatalog(&p.cfg, p.tier.Store)
	return err
}

// objects returns what deletes the files of tables, or a nil interface without a remote tier.
func (p *parts) objects() deletion.Objects {
	if p.tier == nil {
		return nil
	}
	return &recovery.TableRemover{
		Live: p.store, Archive: recoveryfile.NewArchive(p.tier.Store, p.tier.NamespaceFolder()), Comparison: p.rewind,
		DeleteFiles: p.tier.Clear,
	}
}

// confirmedTables is the registry for the components that create and delete tables in the store.
type confirmedTables struct {
	*metadata.TableRegistry
	confirmed *metadata.Confirmed
}

func (p *parts) confirmedTables() confirmedTables {
	return confirmedTables{p.store.Tables, p.store.Confirmed}
}

func (t confirmedTables) DroppedTables() []metadata.Table { return t.confirmed.DroppedTables() }

func (t confirmedTables) EnsureTable(ctx context.Context, topic *metadata.Topic) (metadata.Table, error) {
	return t.confirmed.EnsureTable(ctx, topic)
}

// topics wakes the storage worker when the remote tier of a topic is turned on or off.
type topics struct {
	*metadata.Topics
	wake func()
}

func (t topics) Alter(
	ctx context.Context, topic *metadata.Topic, partitions int32, configs map[string]string,
) (*metadata.Topic, error) {
	next, err := t.Topics.Alter(ctx, topic, partitions, configs)
	if err == nil && next.Config.RemoteStorage != topic.Config.RemoteStorage {
		t.wake()
	}
	return next, err
}
