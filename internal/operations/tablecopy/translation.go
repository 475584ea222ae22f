package tablecopy

import (
	"encoding/json"
	"maps"
	"strconv"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
)

// Role is what a file is to its table. A file refers only to files with lower roles.
type Role int

// The roles. Files of the first two hold no paths.
const (
	RoleStatistics Role = iota // optional, and never read by korvet
	RoleData
	RoleDeletes
	RoleManifest
	RoleManifestList
	RoleHiddenList
)

// Resolver is called for each file that another refers to. It returns the length of that file's copy.
type Resolver func(location string, role Role) (int64, error)

// Relocation translates a table for another location. It adds korvet's own files and properties to package rewritepaths.
type Relocation struct {
	visible, hidden rewritepaths.Mapping
	// Identity, if set, makes the translation a table of its own, which can exist beside the original.
	Identity *Identity
}

// Identity tells a copy of a table from its original.
type Identity struct {
	UUID  string
	Topic tables.Incarnation
	// Properties describe the topic: see tables.TopicProperties.
	Properties map[string]string
}

// apply replaces the properties that belong to the original's topic and cluster.
func (id *Identity) apply(properties map[string]string) {
	tables.RemoveTopicProperties(properties)
	maps.Copy(properties, id.Properties)
	properties[tables.TopicProperty] = id.Topic.Topic
	properties[tables.TopicIDProperty] = id.Topic.ID

	// No worker has known the new location, and those of another cluster may have lower fences than the original's.
	delete(properties, tables.FenceProperty)
}

// New returns the translation between two locations of a table.
func New(from, to string) *Relocation {
	return &Relocation{
		visible: rewritepaths.Mapping{From: from, To: to},
		hidden:  rewritepaths.Mapping{From: manifest.HiddenFolder(from), To: manifest.HiddenFolder(to)},
	}
}

// MappingOf returns the mapping for a file of the table, and for the paths in it.
func (r *Relocation) MappingOf(location string) rewritepaths.Mapping {
	if manifest.InFolder(r.hidden.From, location) {
		return r.hidden
	}
	return r.visible
}

// Roots returns the files that a state's metadata file refers to, except earlier versions.
func Roots(s *tables.State) map[string]Role {
	m := s.Metadata()
	roots := map[string]Role{}
	for f := range m.Statistics() {
		roots[f.StatisticsPath] = RoleStatistics
	}
	for f := range m.PartitionStatistics() {
		roots[f.StatisticsPath] = RoleStatistics
	}

	for _, one := range m.Snapshots() {
		roots[one.ManifestList] = RoleManifestList
	}
	if list := s.Property(tables.HiddenProperty); list != "" {
		roots[list] = RoleHiddenList
	}
	return roots
}

// IsCurrentRoot reports whether a state's rows depend on one of its Roots. The others serve only time travel and
// engines.
func IsCurrentRoot(s *tables.State, location string) bool {
	current := s.Metadata().CurrentSnapshot()
	return location == s.Property(tables.HiddenProperty) || (current != nil && location == current.ManifestList)
}

// List translates a file that lists others: one with RoleManifest or above.
func (r *Relocation) List(role Role, data []byte, resolve Resolver) ([]byte, error) {
	as := func(role Role) rewritepaths.Sizer {
		return func(location string) (int64, error) { return resolve(location, role) }
	}

	switch role {
	case RoleManifest:
		return r.visible.ManifestWith(data, as(RoleDeletes), func(location string) error {
			_, err := resolve(location, RoleData)
			return err
		})
	case RoleManifestList:
		return r.visible.ManifestList(data, as(RoleManifest))
	}
	return manifest.RelocateHidden(data, r.optionalPath, as(RoleData), as(RoleDeletes))
}

func (r *Relocation) optionalPath(location string) (string, error) {
	if location == "" {
		return "", nil
	}
	return r.MappingOf(location).Path(location)
}

// Chain returns the files, by new location, of a metadata chain that begins with a state. That version keeps its
// number and all its snapshots.
func (r *Relocation) Chain(s *tables.State) (map[string][]byte, error) {
	location, err := r.visible.Path(s.MetadataLocation())
	if err != nil {
		return nil, err
	}
	metadata, err := r.metadata(s)
	if err != nil {
		return nil, err
	}

	hint := r.visible.To + "/metadata/" + chain.HintFile
	return map[string][]byte{location: metadata, hint: strconv.AppendInt(nil, s.Version(), 10)}, nil
}

func (r *Relocation) metadata(s *tables.State) ([]byte, error) {
	properties, err := r.properties(s)
	if err != nil {
		return nil, err
	}

	var fields map[string]json.RawMessage
	if err := json.Unmarshal(s.Raw(), &fields); err != nil {
		return nil, err
	}
	changed := map[string]any{"properties": properties, "snapshots": uncounted(s), "metadata-log": []any{}}
	if r.Identity != nil {
		r.Identity.apply(properties)
		changed["table-uuid"] = r.Identity.UUID
	}
	for name, value := range changed {
		fields[name], err = json.Marshal(value)
		if err != nil {
			return nil, err
		}
	}

	raw, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	return r.visible.Metadata(raw)
}

// properties translates the properties that hold a location. Engines cannot set any of them.
func (r *Relocation) properties(s *tables.State) (_ map[string]string, err error) {
	properties := maps.Clone(s.Metadata().Properties())
	for _, name := range []string{tables.HiddenProperty, table.WriteDataPathKey, table.WriteMetadataPathKey} {
		if properties[name] == "" {
			continue
		}
		properties[name], err = r.optionalPath(properties[name])
		if err != nil {
			return nil, err
		}
	}

	erasure := expunge.ErasureOf(s)
	if erasure.Stage == "" {
		return properties, nil
	}

	if erasure.Stage == expunge.StageGrace {
		// The final check searches the version in which the history was cut. That one stays behind, so cut again.
		erasure.Stage = expunge.StageFiles
	}
	erasure.FirstCut = expunge.ErasureCut{} // Its times say nothing about the objects of another store.
	erasure.CutVersion, err = r.optionalPath(erasure.CutVersion)
	maps.Copy(properties, erasure.Properties())
	return properties, err
}

// uncounted returns a state's snapshots. Translated delete files have other sizes, so the snapshots that have any lose
// snapshot.CountedProperty, and the next commit counts the files again.
func uncounted(s *tables.State) []table.Snapshot {
	snapshots := append([]table.Snapshot{}, s.Metadata().Snapshots()...)
	for i := range snapshots {
		totals := snapshot.CountedTotals(&snapshots[i])
		if totals == nil || totals.DeleteFiles == 0 {
			continue
		}

		summary := *snapshots[i].Summary
		summary.Properties = maps.Clone(summary.Properties)
		delete(summary.Properties, snapshot.CountedProperty)
		snapshots[i].Summary = &summary
	}
	return snapshots
}
