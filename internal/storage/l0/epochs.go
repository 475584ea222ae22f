package l0

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// UploadEpochs lists the upload epochs that have a folder, oldest first.
func (o *Objects) UploadEpochs(ctx context.Context) ([]l0ref.UploadEpoch, error) {
	names, err := o.store.Folders(ctx, o.root)
	if err != nil {
		return nil, fmt.Errorf("list L0 epochs: %w", err)
	}
	var epochs []l0ref.UploadEpoch
	for _, name := range names {
		if e, ok := l0ref.ParseFolder(name); ok {
			epochs = append(epochs, e)
		}
	}
	return epochs, nil
}

// DeleteUploadEpoch deletes an upload epoch's objects and unfinished uploads. It may be repeated.
func (o *Objects) DeleteUploadEpoch(ctx context.Context, e l0ref.UploadEpoch) error {
	return o.store.Clear(ctx, o.folder(e))
}

func (o *Objects) folder(e l0ref.UploadEpoch) string { return o.root + e.Folder() + "/" }

// progressName is the object that holds the Progress. Losing it only delays collection.
const progressName = "collection.json"

// Progress is the collector's state. It is stored, so that the grace period survives a change of worker and brokers can
// tell which objects are copied.
type Progress struct {
	Redis string `json:"redis"` // identity of the Redis servers that were scanned
	Scans []Scan `json:"scans"` // oldest first
}

// Scan is the result of reading all partitions. Times are in ms on Redis's clock.
type Scan struct {
	Ended uint64 `json:"ended"`
	// Bound is at or below the append time of every reference that was live, or could still be appended.
	Bound uint64 `json:"bound"`
	// Holder names the partition with the oldest reference, if there was one.
	Holder string `json:"holder,omitempty"`
}

// Progress reads the collector's state, which is empty if it is missing or damaged.
func (o *Objects) Progress(ctx context.Context) (Progress, error) {
	data, err := o.store.Read(ctx, o.root+progressName)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return Progress{}, err
	}
	var p Progress
	if json.Unmarshal(data, &p) != nil {
		return Progress{}, nil
	}
	return p, nil
}

// SaveProgress replaces the collector's state. A state without scans is deleted.
func (o *Objects) SaveProgress(ctx context.Context, p Progress) error {
	if len(p.Scans) == 0 {
		return o.store.Delete(ctx, []string{o.root + progressName})
	}
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return o.store.Put(ctx, o.root+progressName, bytes.NewReader(data))
}
