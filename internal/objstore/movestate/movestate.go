// Package movestate has the objects in which two stores record that a tier moves between them. They lie in the
// namespace's folder, so they need no Redis, and outlast its loss. See docs/adr/moving-a-tier.md.
package movestate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Prefix begins the name of every step.
const Prefix = "_move."

// Step is the name of an object that holds a Move. Each step has its own, so that a late write cannot undo a later one.
type Step string

// The steps, in order.
const (
	Leaving  Step = Prefix + "leaving"  // in the source: the target has copies of its files
	Arriving Step = Prefix + "arriving" // in the target: it is incomplete until it is Opened
	Verified Step = Prefix + "verified" // in the target: all objects that are older than this one were read back
	Closed   Step = Prefix + "closed"   // in the source: no process may use it
	Opened   Step = Prefix + "opened"   // in the target: it is the cluster's store
)

// ErrWrongStore means that the settings name a store that is not the cluster's any more, or not yet.
var ErrWrongStore = errors.New("korvet.storage.remote.path is not this cluster's store")

// Move describes one move.
type Move struct {
	ID string `json:"id"` // pairs the stores, whose paths can be equal on different servers
	// Run identifies the run of the command that wrote the step. Only the one in Leaving continues.
	Run string `json:"run"`
	// Former lists the namespace's folders in all earlier stores. The last one is the source.
	Former []string `json:"former"`
	To     string   `json:"to"` // the namespace's folder in the target
	// Imported means that the tier came from a copy of the source, such as a backup. The source may still be in use.
	Imported bool `json:"imported,omitempty"`
}

// From returns the namespace's folder in the source.
func (m *Move) From() string { return m.Former[len(m.Former)-1] }

// Place is a namespace's folder in a store.
type Place struct {
	Store  objstore.Store
	Folder string // with a trailing slash
}

// Directory returns the place of a file: location, and false for any other. It creates nothing.
func Directory(ctx context.Context, folder string) (Place, bool) {
	if !strings.HasPrefix(folder, "file:") {
		return Place{}, false
	}
	files, err := objstore.Open(ctx, "file:///", objstore.S3{})
	return Place{Store: files, Folder: folder}, err == nil
}

// PathOf returns the value of korvet.storage.remote.path that leads to a namespace's folder.
func PathOf(folder string) string {
	return folder[:max(0, strings.LastIndexByte(strings.TrimSuffix(folder, "/"), '/'))]
}

// AnyObject returns the location of an object in the place, or "" if it is empty.
func (p Place) AnyObject(ctx context.Context) (location string, _ error) {
	errFound := errors.New("found")
	err := p.Store.List(ctx, p.Folder, func(o objstore.Object) error {
		location = o.Location
		return errFound
	})
	if location != "" {
		return location, nil
	}
	return "", err
}

// Read returns the move that has taken a step here, or nil.
func (p Place) Read(ctx context.Context, step Step) (*Move, error) {
	data, err := p.Store.Read(ctx, p.Folder+string(step))
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	m := &Move{}
	if json.Unmarshal(data, m) != nil || len(m.Former) == 0 {
		return nil, fmt.Errorf("%s%s is damaged", p.Folder, step)
	}
	return m, nil
}

// Write records a step.
func (p Place) Write(ctx context.Context, step Step, m *Move) error {
	data, _ := json.Marshal(m) // plain data cannot fail to encode
	return p.Store.Put(ctx, p.Folder+string(step), bytes.NewReader(data))
}

// Remove takes a step back.
func (p Place) Remove(ctx context.Context, step Step) error {
	return p.Store.Delete(ctx, []string{p.Folder + string(step)})
}

// CheckNotClosed returns ErrWrongStore if the tier has left the place.
func (p Place) CheckNotClosed(ctx context.Context) error {
	m, err := p.Read(ctx, Closed)
	if m == nil {
		return err
	}
	return MovedError(p.Folder, m.To)
}

// MovedError returns the ErrWrongStore for a process that has not followed a move between two folders.
func MovedError(from, to string) error {
	if from == to {
		return fmt.Errorf("%w: the tier has moved to %s on another server: set korvet.storage.remote.s3.endpoint",
			ErrWrongStore, PathOf(to))
	}
	return fmt.Errorf("%w: the tier has moved from %s: set the path to %s", ErrWrongStore, PathOf(from), PathOf(to))
}

// Arrival returns the move that brought the tier here, or nil. It returns ErrWrongStore if that is unfinished.
func (p Place) Arrival(ctx context.Context) (*Move, error) {
	arriving, err := p.Read(ctx, Arriving)
	if arriving == nil {
		return nil, err
	}

	opened, err := p.Read(ctx, Opened)
	if opened == nil && err == nil && arriving.Imported {
		return nil, fmt.Errorf("%w: the restore to %s is unfinished: repeat 'korvet backup restore'", ErrWrongStore, PathOf(p.Folder))
	}
	if opened == nil && err == nil {
		err = fmt.Errorf("%w: the move from %s to %s is unfinished: run 'korvet tables move' with --finish or --cancel, "+
			"and with the settings of the former store",
			ErrWrongStore, PathOf(arriving.From()), PathOf(p.Folder))
	}
	return opened, err
}

// Check is CheckNotClosed followed by Arrival. A process may use a place that passes it.
func (p Place) Check(ctx context.Context) (*Move, error) {
	if err := p.CheckNotClosed(ctx); err != nil {
		return nil, err
	}
	return p.Arrival(ctx)
}
