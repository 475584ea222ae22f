package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// storeHealth knows whether the object store works.
type storeHealth struct {
	*process
	failing atomic.Bool    // whether the latest conclusive request failed
	down    objstore.Store // the store if it was unavailable at startup, otherwise nil
}

// checkAtStart checks the object store at startup. Settings that cannot work are an error, but an unavailable store is
// only a warning.
func (s *storeHealth) checkAtStart(ctx context.Context) error {
	r := &s.cfg.Storage.Remote
	hasHDFSSettings := r.HDFS.Keytab != "" || r.HDFS.ConfDir != ""
	if hasHDFSSettings && (r.Path == "" || r.InDataDir) {
		s.log.Warn("korvet.storage.remote.hdfs.* applies only to backups, because " + backend.RemotePathSetting + " is not set")
	}
	if r.Path == "" {
		return nil
	}
	options := backend.StoreOptions(r).WithoutRetries() // await retries an unavailable store
	options.Timeout = remoteCheckTimeout
	objects, err := objstore.Open(ctx, r.Path, options)
	if err != nil {
		return fmt.Errorf("%s=%s: %w", backend.RemotePathSetting, r.Path, err)
	}

	err = s.check(ctx, objects)
	switch {
	case err == nil:
		return s.checkNotMoved(ctx, objects)
	case objstore.Unusable(err):
		return fmt.Errorf("%s=%s: %w%s", backend.RemotePathSetting, r.Path, err, storeHint(r.Path, err))
	default:
		s.log.Warn("the object store is unavailable, so nothing is copied to it for now: run korvet doctor",
			backend.RemotePathSetting, r.Path, "error", err)
		s.failing.Store(true)
		s.down = objects
	}
	return nil
}

// checkNotMoved refuses the wrong store of a move before Redis is reached, which can take long.
func (s *storeHealth) checkNotMoved(ctx context.Context, objects objstore.Store) error {
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()

	_, err := movestate.Place{Store: objects, Folder: tablesLocation(&s.cfg) + "/"}.Check(ctx)
	if errors.Is(err, movestate.ErrWrongStore) {
		return err
	}
	return nil
}

// check tests the store with one request.
func (s *storeHealth) check(ctx context.Context, objects objstore.Store) error {
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	return objstore.Check(ctx, objects, tablesLocation(&s.cfg))
}

// await polls a store that was unavailable at startup until it responds. Otherwise it would count as failing until
// the next copy or read, which may be much later.
func (s *storeHealth) await(ctx context.Context) {
	for s.down != nil && s.failing.Load() {
		if !wait.Sleep(ctx, storeRetryInterval) {
			return
		}
		err := s.check(ctx, s.down)
		switch {
		case err == nil:
			if s.failing.Swap(false) {
				s.log.Info("the object store is available")
			}
		case objstore.Unusable(err):
			s.log.Error("the object store cannot be used with these settings"+storeHint(s.cfg.Storage.Remote.Path, err),
				backend.RemotePathSetting, s.cfg.Storage.Remote.Path, "error", err)
			return
		}
	}
}

// storeRetryInterval is the pause between checks of a store that was unavailable at startup.
const storeRetryInterval = 2 * time.Second

// storeHint returns a suffix for an error message that names the settings to check, or "".
func storeHint(path string, err error) string {
	switch {
	case errors.Is(err, objstore.ErrDirectory), errors.Is(err, objstore.ErrNoBucket), objstore.InHDFS(path):
		return ""
	case errors.Is(err, objstore.ErrDenied):
		return "; check korvet.storage.remote.s3.access-key-id and korvet.storage.remote.s3.secret-access-key, or " +
			"the AWS SDK's credentials: they need GetObject, PutObject, DeleteObject, " +
			"AbortMultipartUpload and ListBucket"
	}
	return "; check korvet.storage.remote.s3.region, " +
		"korvet.storage.remote.s3.endpoint and korvet.storage.remote.s3.path-style-access"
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
		w.muted.Store(!allowed)
		if allowed {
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
