package salvage

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/offsetset"
)

// Fault is a file that a table needs, and that is missing from the store or damaged.
type Fault struct {
	File      string        `json:"file"`
	Partition int32         `json:"partition"`         // -1 for metadata
	Offsets   offsetset.Set `json:"offsets,omitempty"` // that cannot be read without the file
	// Cause is set if the file is intact, and at fault in another way.
	Cause string `json:"cause,omitempty"`
}

// Condition says what is wrong, as the rest of a sentence that begins with the file.
func (f Fault) Condition() string { return cmp.Or(f.Cause, "is missing or damaged") }

// String describes the fault for an operator.
func (f Fault) String() string {
	if f.Partition < 0 {
		return f.File + " " + f.Condition()
	}
	return fmt.Sprintf("offsets %s of partition %d need %s, which is missing or damaged",
		f.Offsets, f.Partition, f.File)
}

func newInventory(t *tables.Table) *objstore.Inventory {
	return objstore.NewInventory(t.Chain.Store, t.Chain.Location+"/data/",
		manifest.HiddenFolder(t.Chain.Location)+"/data/")
}

// Faults checks that the store has a state's files with their sizes, without reading them. It looks at the partitions
// in from, each from its offset on, or at all files if from is nil. Damaged manifests give an error: see
// manifest.IsDamage.
func Faults(ctx context.Context, t *tables.Table, s *tables.State, from map[int32]int64) ([]Fault, error) {
	v, err := t.List(ctx, s)
	if err != nil {
		return nil, err
	}
	return faultsOfVersion(ctx, v, newInventory(t), from)
}

func faultsOfVersion(
	ctx context.Context, v tables.Listing, in *objstore.Inventory, from map[int32]int64,
) (all []Fault, _ error) {
	for _, files := range []*manifest.Files{v.Files, v.Hidden.Tombstones, v.Hidden.Recent} {
		wanted, _ := files.Split(func(f *manifest.File) bool {
			first, listed := from[f.Partition]
			return from == nil || (listed && f.Last >= first)
		})
		faults, err := faultsOfFiles(ctx, files, in, wanted)
		if err != nil {
			return nil, err
		}
		all = append(all, faults...)
	}

	slices.SortStableFunc(all, func(a, b Fault) int { return int(a.Partition - b.Partition) })
	return all, nil
}

// faultsOfFiles checks some data files and their delete files.
func faultsOfFiles(
	ctx context.Context, all *manifest.Files, in *objstore.Inventory, of []manifest.File,
) (faults []Fault, _ error) {
	for _, file := range of {
		needed := []objstore.Object{{Location: file.Location, Size: file.Bytes}}
		for _, d := range all.DeletesOf(&file) {
			needed = append(needed, objstore.Object{Location: d.Location, Size: d.Bytes})
		}

		for _, o := range needed {
			whole, err := in.Has(ctx, o.Location, o.Size)
			if err != nil {
				return nil, err
			}
			if !whole {
				offsets := offsetset.Between(file.First, file.Last+1)
				faults = append(faults, Fault{File: o.Location, Partition: file.Partition, Offsets: offsets})
			}
		}
	}
	return faults, nil
}
