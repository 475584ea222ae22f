package recoveryfile

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/redis/rueidis"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// LabelFolder is the folder of the labels. A cluster id can have a dash, so beside the tables it would count as one.
const LabelFolder = "_cluster"

// labelField is the field of korvet:meta with the location of the label, once that has been written.
const labelField = "store_label"

// Label is an empty object that tells a cluster's store from an empty one in its place, such as the directory under a
// mount. A comparison with that would find nothing that Redis has forgotten, and the mount would later hide whatever
// had been copied to it. See docs/adr/redis-loss.md. It is safe for concurrent use.
type Label struct {
	LabelSources
	applying *semaphore.Weighted // a lock, so that concurrent first requests write the label once

	seen       atomic.Bool // by this process
	recorded   atomic.Bool // in Redis
	unwritable atomic.Bool // the store was accepted, but could not be labelled
}

// LabelSources are what a Label compares.
type LabelSources struct {
	Store                 objstore.Store
	Folder                string // the namespace's, with a trailing slash
	Redis                 Redis
	ClusterID, Generation string
	// LacksTables reports whether Redis knows of tables while the store has none. It decides for a store that has never
	// been labelled.
	LacksTables func(context.Context) (bool, error)
}

// NewLabel returns a label. It sends no request.
func NewLabel(s LabelSources) *Label {
	return &Label{LabelSources: s, applying: semaphore.NewWeighted(1)}
}

func (l *Label) location() string { return l.Folder + LabelFolder + "/" + l.ClusterID }

// Verify returns objstore.ErrGone unless the store is the cluster's. It labels a store on first use. If that fails,
// only writing is refused, because a full or read-only store must still be read and cleaned up.
func (l *Label) Verify(ctx context.Context, writing bool) error {
	if !l.seen.Load() {
		return l.apply(ctx, writing)
	}

	if writing && !l.recorded.Load() {
		l.record(ctx)
	}
	if !strings.HasPrefix(l.Folder, "file:") { // only a directory can be unmounted
		return nil
	}
	_, err := l.find(ctx, true)
	return err
}

// apply finds the label for the first time, or writes it.
func (l *Label) apply(ctx context.Context, writing bool) error {
	if l.unwritable.Load() && !writing {
		return nil
	}
	if err := l.applying.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.applying.Release(1)
	if l.seen.Load() {
		return nil
	}

	found, err := l.find(ctx, false)
	if err != nil {
		return err
	}
	if !found {
		err = l.Store.Put(ctx, l.location(), strings.NewReader(""))
	}

	switch {
	case err == nil:
		l.seen.Store(true)
		l.record(ctx)
	case writing:
		return err
	default:
		l.unwritable.Store(true)
	}
	return nil
}

// record notes the label in Redis. If that fails, the next write to the store tries again.
func (l *Label) record(ctx context.Context) {
	_, err := l.Redis.setProgress(ctx, l.Generation, labelField, "*", l.location())
	l.recorded.Store(err == nil)
}

// find reports whether the store has the label. It fails if the store should have it.
func (l *Label) find(ctx context.Context, expected bool) (bool, error) {
	found, err := l.exists(ctx)
	if found || err != nil {
		return found, err
	}

	if !expected {
		expected, err = l.expected(ctx)
	}
	if !expected || err != nil {
		return false, err
	}

	found, err = l.exists(ctx) // another process may have written and recorded it meanwhile
	if found || err != nil {
		return found, err
	}
	return false, fmt.Errorf("%w: %s lacks this cluster's data: %s", objstore.ErrGone, l.Folder, MissingLabelFix(l.location()))
}

func (l *Label) exists(ctx context.Context) (bool, error) {
	_, err := l.Store.Read(ctx, l.location())
	if errors.Is(err, objstore.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// expected reports whether Redis shows that the cluster has written to a store at this path.
func (l *Label) expected(ctx context.Context) (bool, error) {
	recorded, err := l.Redis.LabelLocation(ctx)
	if err != nil {
		return false, err
	}

	if recorded == l.location() {
		return true, nil
	}
	return l.LacksTables(ctx)
}

// ForgetLabel makes a copy of an installation's Redis expect no store.
func (r Redis) ForgetLabel(ctx context.Context) error {
	key := redisconn.InstallationKey(r.Namespace)
	if err := r.Client.Do(ctx, r.Client.B().Hdel().Key(key).Field(labelField).Build()).Error(); err != nil {
		return fmt.Errorf("write %s: %w", key, err)
	}
	return nil
}

// LabelLocation returns where the cluster has labelled a store, or "".
func (r Redis) LabelLocation(ctx context.Context) (string, error) {
	key := redisconn.InstallationKey(r.Namespace)
	location, err := r.Client.Do(ctx, r.Client.B().Hget().Key(key).Field(labelField).Build()).ToString()
	if err != nil && !rueidis.IsRedisNil(err) {
		return "", fmt.Errorf("read %s: %w", key, err)
	}
	return location, nil
}

// MissingLabelFix is the advice for a store that lacks the label at a location.
func MissingLabelFix(location string) string {
	return "mount or restore it; to go on with the store as it is, create the empty file " + location
}
