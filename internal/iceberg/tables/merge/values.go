package merge

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

// valueStage matters in a table that drops the raw values of its history. A file may lose them only once all of its rows
// are below the log start, where no consumer reads them. Merges keep files of different stages apart. A file that went
// on taking new rows would never leave the log, and a settled one would be rewritten with each file that follows it.
type valueStage int

const (
	inLog         valueStage = iota // wholly at or above the log start; also any file of a table that keeps its values
	leavingLog                      // has rows on both sides of the log start
	awaitingDrop                    // wholly below it, and not yet rewritten without its values
	valuesSettled                   // has lost the values that it can do without
)

// stageOf returns the stage of some files of one partition.
func (r *planner) stageOf(files ...manifest.File) valueStage {
	if r.drop == nil {
		return inLog
	}

	unsettled := func(f manifest.File) bool {
		_, settled := f.DroppedValues()
		return !settled
	}
	switch all := manifest.Extent(files); {
	case all.First >= r.drop.Below[all.Partition]:
		return inLog
	case all.Last >= r.drop.Below[all.Partition]:
		return leavingLog
	case slices.ContainsFunc(files, unsettled):
		return awaitingDrop
	}
	return valuesSettled
}

// separates reports whether two adjacent files must not be merged for their size.
func (r *planner) separates(a, b *manifest.File) bool {
	return r.columns.StaysUntyped(a) != r.columns.StaysUntyped(b) || r.stageOf(*a) != r.stageOf(*b)
}
