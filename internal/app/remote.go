package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/deletion"
	"github.com/korvet-io/korvet/internal/wait"
)

// remoteCheckTimeout bounds one check of the object store.
const remoteCheckTimeout = 5 * time.Second

func (b *Broker) readerSettings() remote.ReaderSettings {
	s := remote.NewReaderSettings(&b.cfg)
	s.Turns = b.turns
	return s
}

// tablesLocation returns the folder of the namespace's tables, or "" without a remote tier.
func tablesLocation(c *config.Config) string {
	if c.Storage.Remote.Path == "" {
		return ""
	}
	return strings.TrimRight(c.Storage.Remote.Path, "/") + "/" + c.Namespace
}

// prepareRemote checks the object store at startup. Settings that cannot work are an error, but an unavailable store is
// only a warning.
func (b *Broker) prepareRemote(ctx context.Context) error {
	r := &b.cfg.Storage.Remote
	if r.Path == "" {
		return nil
	}
	options := backend.StoreOptions(&r.S3)
	options.Attempts, options.Timeout = 1, remoteCheckTimeout // awaitStore retries an unavailable store
	objects, err := objstore.Open(ctx, r.Path, options)
	if err != nil {
		return fmt.Errorf("%s=%s: %w", backend.RemotePathSetting, r.Path, err)
	}
	err = b.checkStore(ctx, objects)
	switch {
	case err == nil:
	case objstore.Unusable(err):
		return fmt.Errorf("%s=%s: %w%s", backend.RemotePathSetting, r.Path, err, storeHint(err))
	default:
		b.log.Warn("the object store is unavailable, so nothing is copied to it for now: run korvet doctor",
			backend.RemotePathSetting, r.Path, "error", err)
		b.storeFailing.Store(true)
		b.downStore = objects
	}
	return nil
}

// checkStore tests the store with one request.
func (b *Broker) checkStore(ctx context.Context, objects objstore.Store) error {
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	return objstore.Check(ctx, objects, tablesLocation(&b.cfg))
}

// awaitStore polls a store that was unavailable at startup until it responds. Otherwise it would count as failing until
// the next copy or read, which may be much later.
func (b *Broker) awaitStore(ctx context.Context) {
	for b.downStore != nil && b.storeFailing.Load() {
		if !wait.Sleep(ctx, storeRetryInterval) {
			return
		}
		err := b.checkStore(ctx, b.downStore)
		switch {
		case err == nil:
			if b.storeFailing.Swap(false) {
				b.log.Info("the object store is available")
			}
		case objstore.Unusable(err):
			b.log.Error("the object store cannot be used with these settings"+storeHint(err),
				backend.RemotePathSetting, b.cfg.Storage.Remote.Path, "error", err)
			return
		}
	}
}

// storeRetryInterval is the pause between checks of a store that was unavailable at startup.
const storeRetryInterval = 2 * time.Second

// storeHint returns a suffix for an error message that names the settings to check, or "".
func storeHint(err error) string {
	switch {
	case errors.Is(err, objstore.ErrDirectory), errors.Is(err, objstore.ErrNoBucket):
		return ""
	case errors.Is(err, objstore.ErrDenied):
		return "; check korvet.storage.remote.s3.access-key-id and korvet.storage.remote.s3.secret-access-key, or " +
			"the AWS SDK's credentials: they need GetObject, PutObject, DeleteObject, " +
			"AbortMultipartUpload and ListBucket"
	}
	return "; check korvet.storage.remote.s3.region, " +
		"korvet.storage.remote.s3.endpoint and korvet.storage.remote.s3.path-style-access"
}

// openRemote opens the remote tier, if there is one.
func (b *Broker) openRemote(ctx context.Context, p *parts) (err error) {
	if b.cfg.Storage.Remote.Path == "" {
		return nil
	}
	p.tier, err = remote.Open(ctx, backend.RemoteSettings(&b.cfg), p.store.Tables, p.store.Tables.Hint(),
		b.log.With(componentKey, "remote"))
	if err != nil {
		return err
	}
	if b.cfg.Storage.Remote.InDataDir {
		p.tier.Store = sharedDisk{p.tier.Store, b.disk}
	}
	p.tier.Store = objstore.Observe(p.tier.Store, &storeWatch{
		Observer: b.metrics, failing: &b.storeFailing, log: b.log.With(componentKey, "remote"),
		limit: rate.NewLimiter(rate.Every(repeatWindow), loggedOutages),
	})
	p.tier.Catalog, err = backend.ExternalCatalog(&b.cfg, p.tier.Store)
	return err
}

// objects returns the remote tier for deleting tables, or a nil interface without one.
func (p *parts) objects() deletion.Objects {
	if p.tier == nil {
		return nil
	}
	return p.tier
}

// loggedOutages of the store may follow each other at once; after them, one is logged in each repeatWindow.
const loggedOutages = 3

// storeWatch logs when the store begins to fail and when it recovers. A store that is full or denies writes still
// serves reads, so only a successful write ends that state.
type storeWatch struct {
	objstore.Observer // metrics
	log               *slog.Logger
	failing           *atomic.Bool
	unwritable        atomic.Bool
	limit             *rate.Limiter // of logged outages, since a store can fail and recover with every other request
	muted             atomic.Bool   // the current outage has not been logged
}

func (w *storeWatch) StoreRequest(operation string, bytes int64, took time.Duration, kind string) {
	w.Observer.StoreRequest(operation, bytes, took, kind)
	switch kind {
	case "canceled", "short": // these do not show whether the store is healthy
	case "denied", "full", "timeout", "failed":
		if operation == "write" && (kind == "denied" || kind == "full") {
			w.unwritable.Store(true)
		}
		if w.failing.Swap(true) && !w.muted.Load() {
			return
		}
		allowed := w.limit.Allow()
		if w.muted.Store(!allowed); allowed {
			w.log.Warn("the object store is failing: its records cannot be read, "+
				"and uncopied records stay in Redis. Requests are retried; korvet doctor shows the cause",
				"operation", operation, "kind", kind)
		}
	default:
		if operation == "write" {
			w.unwritable.Store(false)
		}
		if !w.unwritable.Load() && w.failing.Load() && w.failing.Swap(false) && !w.muted.Swap(false) {
			w.log.Info("the object store is available again", "operation", operation)
		}
	}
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
