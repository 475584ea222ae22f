package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// ServedFolder, beside the tables, holds the key with which brokers sign the credentials for their files.
const ServedFolder = "_served"

// ConcurrentReads is how many tables a survey of the store reads at a time, to hide its round trips.
const ConcurrentReads = 8

// Found is a table that was discovered in a namespace's folder, without Redis.
type Found struct {
	metadata.Table
	About tables.About
	State *tables.State
	Open  *tables.Table
	Err   error // why the table is unreadable; if set, only Location and Name are valid
}

// NamespaceFolder returns the folder that holds the namespace's tables.
func (s *Settings) NamespaceFolder() string {
	return strings.TrimRight(s.Path, "/") + "/" + s.Namespace + "/"
}

// Discover calls each with the latest state of every table in a namespace's folder, in order of folder name. It reads
// the object store, and the external catalog if there is one, but not Redis. Folders without a table are skipped.
func Discover(ctx context.Context, s Settings, objects objstore.Store, each func(*Found) error) error {
	return DiscoverExcept(ctx, s, objects, func(string) bool { return false }, each)
}

// DiscoverExcept is Discover, but does not read the folders for whose location skip returns true.
func DiscoverExcept(
	ctx context.Context, s Settings, objects objstore.Store, skip func(location string) bool, each func(*Found) error,
) error {
	locations, err := TableFolders(ctx, s, objects)
	if err != nil {
		return err
	}

	for some := range slices.Chunk(slices.DeleteFunc(locations, skip), ConcurrentReads) {
		found := make([]*Found, len(some))
		var reading sync.WaitGroup
		for i, location := range some {
			reading.Go(func() { found[i] = DiscoverAt(ctx, s, objects, location) })
		}
		reading.Wait()

		for _, f := range found {
			if errors.Is(f.Err, chain.ErrNoTable) {
				continue
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := each(f); err != nil {
				return err
			}
		}
	}
	return nil
}

// TableFolders lists the locations in a namespace's folder that may hold a table.
func TableFolders(ctx context.Context, s Settings, objects objstore.Store) (locations []string, err error) {
	folder := s.NamespaceFolder()
	names, err := objects.Folders(ctx, folder)
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	for _, name := range names {
		if MayHoldTable(name) {
			locations = append(locations, folder+name)
		}
	}
	return locations, nil
}

// MayHoldTable tells a table's folder from those such as _l0, by its name.
func MayHoldTable(name string) bool {
	return strings.Contains(name, "-") || !strings.HasPrefix(name, "_")
}

// DiscoverAt reads the table at a location. Found.Err is chain.ErrNoTable if there is none.
func DiscoverAt(ctx context.Context, s Settings, objects objstore.Store, location string) *Found {
	f := &Found{Table: metadata.Table{Name: TableName(location), Location: location}}
	c := &chain.Chain{Store: objects, Hint: chain.NoHint{}, Location: location, Now: time.Now}
	if s.Catalog != nil {
		c.Catalog = s.Catalog(s.Namespace, f.Name)
	}
	f.Open = tables.Open(c)
	f.State, f.Err = f.Open.State(ctx)
	if f.Err != nil {
		return f
	}
	f.About, f.Err = f.State.About()
	if f.Err == nil {
		f.Topic, f.TopicID = f.About.Topic, f.About.TopicID
	}
	return f
}

// TableName returns the catalog name of the table at a location: the folder's name up to its first dash. Table names
// contain no dash.
func TableName(location string) string {
	name, _, _ := strings.Cut(location[strings.LastIndexByte(location, '/')+1:], "-")
	return name
}
